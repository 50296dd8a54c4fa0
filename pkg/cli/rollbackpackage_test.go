package cli

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAPackageRollsBackToItsOwnPreviousVersion(t *testing.T) {
	for _, c := range []struct {
		roots    string // the version of the package itself in each revision
		to, want int64  // 0 is an error
	}{
		{"a b", 0, 1}, {"a b b", 0, 1}, {"a a a", 0, 2}, {"a b a", 0, 2}, {"a b c", 1, 1}, {"a", 0, 0}, {"a b", 3, 0},
	} {
		installed := &v1alpha1.Package{}
		for i, root := range strings.Fields(c.roots) {
			revision := v1alpha1.PackageRevision{Number: int64(i + 1), Packages: []v1alpha1.PinnedPackage{{Digest: root}}}
			installed.Status.Revisions = append(installed.Status.Revisions, revision)
		}
		if got, err := packageRollbackTarget(installed, c.to); (err != nil) != (c.want == 0) || err == nil && got.Number != c.want {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}
