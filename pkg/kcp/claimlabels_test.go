package kcp

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAClaimWithASelectorStampsOnlyWhatItSelects(t *testing.T) {
	b, store := newTracked()
	selector := apisv1alpha2.PermissionClaimSelector{LabelSelector: metav1.LabelSelector{MatchLabels: map[string]string{"team": "a"}}}
	store.Put(asWatched(apiBinding("consumer1", "1", accepts(configMaps("list", "watch"), selector), claims(configMaps("list", "watch")))))
	stamps := func(consumer logicalcluster.Name, team string) map[string]string {
		all := b.WithClaimLabels(consumer, schema.GroupResource{Resource: "configmaps"}, map[string]string{"team": team})
		delete(all, "team")
		return all
	}
	for team, want := range map[string]int{"a": 1, "b": 0} {
		if stamps := stamps("consumer1", team); len(stamps) != want {
			t.Errorf("team %s: got labels %v, want %d", team, stamps, want)
		}
	}
	if stamps := stamps("consumer2", "a"); len(stamps) != 0 {
		t.Errorf("another workspace: got labels %v", stamps)
	}
}

const foreignClaim = v1alpha1.LabelPrefixClaims + "foreign"

func TestLabelsOfClaimsHaveThePrefixThatNobodyElseMaySet(t *testing.T) {
	if v1alpha1.LabelPrefixClaims != apisv1alpha2.APIExportPermissionClaimLabelPrefix || !strings.HasPrefix(claimLabel(testExport), v1alpha1.LabelPrefixClaims) {
		t.Errorf("kcp's labels begin with %s", apisv1alpha2.APIExportPermissionClaimLabelPrefix)
	}
}

// TestLabelsFollowWhatIsAccepted plays the life of a claim on an object that has labels of its own and one of an
// export that krop knows nothing of.
func TestLabelsFollowWhatIsAccepted(t *testing.T) {
	b, store := newTracked()
	resource := schema.GroupResource{Resource: "configmaps"}
	object := map[string]string{"app": "mine", foreignClaim: "x"}
	written := func() map[string]string { return b.WithClaimLabels("consumer1", resource, object) }
	stale := maps.Clone(object)
	stale[claimLabel(testExport)] = "of an earlier claim"

	if got := b.WithClaimLabels("consumer1", resource, stale); !cmp.Equal(got, stale) {
		t.Errorf("before bindings are known: %v, want what was there", got)
	}
	store.Listed()
	if got := b.WithClaimLabels("consumer1", resource, stale); !cmp.Equal(got, object) {
		t.Errorf("a claim of which it is known that it isn't accepted: %v, want %v", got, object)
	}
	store.Put(asWatched(apiBinding("consumer1", "2", accepts(configMaps("list", "watch"), everything), claims(configMaps("list", "watch")))))
	want := maps.Clone(object)
	maps.Copy(want, b.WithClaimLabels("consumer1", resource, nil))
	if got := written(); len(want) != 3 || !cmp.Equal(got, want) {
		t.Errorf("an accepted claim: %v, want %v", got, want)
	}
	if len(object) != 2 {
		t.Errorf("the object's own labels were changed: %v", object)
	}
	if got := b.WithClaimLabels("consumer1", resource, nil); len(got) != 1 {
		t.Errorf("an object without labels: %v, want one", got)
	}
	object = want
	store.Put(asWatched(apiBinding("consumer1", "3")))
	if got := written(); len(got) != 2 || got["app"] != "mine" || got[foreignClaim] != "x" {
		t.Errorf("a claim that was revoked: %v", got)
	}
}

func TestAClaimWithoutListOrWatchMarksObjectsSo(t *testing.T) {
	b, store := newTracked()
	store.Listed()
	var labels map[string]string
	for version, c := range []struct {
		verbs, want []string
	}{{[]string{"get"}, []string{"", ".no-list", ".no-watch"}}, {[]string{"get", "list"}, []string{"", ".no-watch"}}, {[]string{"delete"}, nil}} {
		store.Put(asWatched(apiBinding("consumer1", fmt.Sprint(version), accepts(configMaps(c.verbs...), everything), claims(configMaps("get", "list", "watch")))))
		labels = b.WithClaimLabels("consumer1", schema.GroupResource{Resource: "configmaps"}, labels)
		var got []string
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			got = append(got, strings.TrimPrefix(key, claimLabel(testExport)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%v: the labels end in %q, want %q", c.verbs, got, c.want)
		}
	}
}
