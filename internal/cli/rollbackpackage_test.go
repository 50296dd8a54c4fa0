package cli

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAPackageRollsBackItsOwnLastChange(t *testing.T) {
	for _, c := range []struct {
		roots    string // for each revision, the versions of the package and its dependency, and ! if it has a cause
		to, want int64  // 0 is an error
	}{
		{"a b", 0, 1}, {"a b b", 0, 1}, {"a a b b2 b2", 0, 3}, {"a a b", 0, 2}, {"a b b2!", 0, 1}, {"a b a! a2", 0, 3}, {"a b a! a2 a!", 0, 4},
		{"a a a", 0, 2}, {"a b a", 0, 2}, {"a b c", 1, 1}, {"a", 0, 0}, {"a b", 3, 0},
	} {
		installed := &v1alpha1.Package{}
		for i, root := range strings.Fields(c.roots) {
			revision := v1alpha1.PackageRevision{Number: int64(i + 1), Packages: []v1alpha1.PinnedPackage{{Digest: strings.TrimSuffix(root[1:], "!")}, {Digest: root[:1]}}}
			if strings.HasSuffix(root, "!") {
				revision.Cause = "some"
			}
			installed.Status.Revisions = append(installed.Status.Revisions, revision)
		}
		if got, err := packageRollbackTarget(installed, c.to); (err != nil) != (c.want == 0) || err == nil && got.Number != c.want {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestARollbackCancelsAWait(t *testing.T) {
	waiting := &v1alpha1.Package{Status: v1alpha1.PackageStatus{
		Revision: 2, Revisions: []v1alpha1.PackageRevision{{Number: 1}, {Number: 2}}, Pending: &v1alpha1.PendingRevision{Cause: "rollback to 1"},
	}}
	if got, err := packageRollbackTarget(waiting, 0); err != nil || got.Number != 2 {
		t.Errorf("got %v, %v", got, err)
	}
}
