// Package release finds the objects that a child such as a HelmRelease has installed on a host. It only reads them.
//
// They are found by the labels of the release's controller. Its inventory would come too late: only after an install has succeeded.
//
// A release, such as a HelmRelease, installs objects to which no owner reference leads. A row of knownkinds names their labels, and this
// package keeps one watch for each host, kind of workload and kind of release. A pass reads it through deletion.Neighbours, gives the
// workloads to the plan, and is repeated when one changes. Logs and deletions list them live.
package release
