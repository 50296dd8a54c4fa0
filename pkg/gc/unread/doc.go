// Package unread recognises changes of a child's status that can't change the result of a pass. What it doesn't know counts as read.
//
// Code that makes a pass read more of a child's status, or its generation, has to add that to isJudgedAlike.
//
// A change of a child's status causes no pass if nothing reads it. The cache keeps 256 recent versions of children, so that krop can
// compare the new one with the one that it has last observed. All of these must hold:
//
//   - The instance is ready, has the current revision, and has no throttled object.
//   - Only the status differs, and both the conditions and the child's readiness are the same.
//   - No expression selects a changed field in a resource of that kind. One that uses a forEach resource as a list reads all of it.
//   - The blueprint has no functions and no guarded Secret. The child is no instance, no managed resource on a shared plane, and has
//     neither Replace nor RunOnce.
package unread
