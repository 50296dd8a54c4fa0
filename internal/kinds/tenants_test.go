package kinds_test

import (
	"context"
	"errors"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// readingSecret admits a Greeting if its author may read the Secret of its name. It stands in for kcp, to force its answers.
type readingSecret struct {
	admission
	plane.Planes
}

func (r readingSecret) Admit(ctx context.Context, w *kinds.Write[Greeting]) error {
	return w.CheckSecret(ctx, r, &v1alpha1.SecretReference{Namespace: "default", Name: w.Object.Name})
}

func (readingSecret) DeniedTo(_ context.Context, who user.Info, export v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error) {
	switch name := rights[0].Name; {
	case name == "unknown":
		return nil, errors.New("no answer")
	case name == who.GetName() && export.Cluster == workspace:
		return nil, nil
	default:
		return rights, nil
	}
}

func TestAnAuthorNamesOnlySecretsThatItMayRead(t *testing.T) {
	s := newServer(t)
	s.ctx = registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "author"})
	s.storage = kinds.NewREST(kinds.NewObjects[Greeting](s.runtime, s.store), maxGreetings, func() kinds.Admission[Greeting] { return readingSecret{} })
	s.rejects(s.create("admin"), apierrors.IsForbidden)
	s.rejects(s.create("unknown"), apierrors.IsServiceUnavailable)
	s.must(s.create("author"))
}

func TestAWorkspaceHasOnlyItsOwnObjects(t *testing.T) {
	s := newServer(t)
	greetings := kinds.NewObjects[Greeting](s.runtime, s.store)
	s.storage = kinds.NewREST(greetings, maxGreetings, func() kinds.Admission[Greeting] { return admission{} })
	s.must(s.create("world"))
	for cluster, want := range map[logicalcluster.Name]int{workspace: 1, "other": 0} {
		if found, err := greetings.In(s.ctx, cluster); err != nil || len(found) != want {
			t.Errorf("%s: got %d objects and %v, want %d", cluster, len(found), err, want)
		}
	}
}
