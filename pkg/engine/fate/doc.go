// Package fate derives what deletion.Decide needs to know about a child: whether it holds data, which policy it has, and who has made
// its instance drop it. It is pure.
//
// Classify derives data and policy from the instance, its revision, the child's row and the live object. Rows and marks store the
// result, but only as a memory: whoever deletes calls Classify again. AfterUpdate and AfterRevision derive the cause, which can only be
// known at the moment of a change.
//
// No other package writes these fields of a row, which test/architecture checks.
package fate
