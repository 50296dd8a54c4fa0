package packages

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestNoOrderOfWritesAndPassesLeavesAConflictOrMovesAVersionLater(t *testing.T) {
	s := start(t)
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(words string) string { all := strings.Fields(words); return all[random.IntN(len(all))] }
	for _, header := range []string{
		"lib 1.0.0", "lib 1.1.0", "lib 2.0.0", "lib 2.1.0", "mid 1.0.0 lib ^1", "mid 1.1.0 lib ^2", "a 1.0.0 lib ^1", "a 1.1.0 mid ^1", "a 2.0.0 lib ~2.0",
		"b 1.0.0 lib ^1 mid ^1", "b 1.1.0 lib >=1.1", "b 2.0.0 lib ^2", "c 1.0.0 a ^1", "c 1.1.0 lib 1.0.0", "c 2.0.0 b ^2",
	} {
		words := strings.Fields(header)
		s.push(header, blueprint(words[0], words[1]))
	}
	derived := func() string {
		w := s.newPass().workspace
		if len(w.conflicts) > 0 {
			t.Fatal(w.conflicts)
		}
		var all []string
		for _, pin := range w.pins() {
			all = union(all, []string{pin.Name + "=" + pin.Version})
		}
		return strings.Join(all, " ")
	}
	for range 50 {
		var err error
		s.as(pick("alice alice bob"))
		name, action := pick("a a b b c lib"), pick("1.0.0 1.0.0 1.1.0 2.0.0 2.0.0 >=1 upgrade rollback delete")
		switch p := s.stored(name); {
		case p != nil && action == "upgrade":
			err = s.edit(name, annotate(v1alpha1.AnnotationUpgrade, "*"))
		case p != nil && action == "rollback":
			err = s.edit(name, annotate(v1alpha1.AnnotationRollbackTo, fmt.Sprint(p.Status.Revision-1)))
		case p != nil && action == "delete":
			_, _, err = s.rest.Delete(s.ctx, name, nil, &metav1.DeleteOptions{})
		default:
			err = s.apply(name, action)
		}
		if t.Log(name, action, err); !apierrors.IsInvalid(err) {
			s.must(err)
		}
		if promised := derived(); random.IntN(2) == 0 {
			for errors.Is(s.newPass().run(s.Context()), errChanged) {
				t.Log("a Package has gone")
			}
			if s.has(promised); derived() != promised {
				t.Fatalf("the pass has made %s of %s", derived(), promised)
			}
			t.Log("installed:", promised)
		}
	}
}
