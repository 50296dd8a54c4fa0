package offerings

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"
)

func TestBindWaitsAMomentForKcpToKnowANewExport(t *testing.T) {
	for refusals, isBound := range map[int]bool{2: true, 100: false} {
		synctest.Test(t, func(t *testing.T) {
			client := fake.NewSimpleDynamicClient(runtime.NewScheme())
			client.PrependReactor("create", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
				refusals--
				return refusals >= 0, nil, apierrors.NewForbidden(apiBindings.GroupResource(), "new", errors.New("no permission to bind"))
			})
			c := &Client{bindings: client.Resource(apiBindings)}
			_, err := c.create(t.Context(), newBinding("new", Name{Path: "root:provider", Name: "new.example.org"}))
			if isBound != (err == nil) || isBound == apierrors.IsForbidden(err) {
				t.Errorf("bound should be %t: %v", isBound, err)
			}
		})
	}
}

func TestBindSaysWhatToDoIfTheNameIsTaken(t *testing.T) {
	c := &Client{bindings: fake.NewSimpleDynamicClient(runtime.NewScheme()).Resource(apiBindings)}
	_, first := c.create(t.Context(), newBinding("databases", Name{Path: "root:one", Name: "databases.example.org"}))
	_, second := c.create(t.Context(), newBinding("databases", Name{Path: "root:two", Name: "databases.example.com"}))
	if first != nil || !apierrors.IsAlreadyExists(second) || !strings.Contains(second.Error(), "--name") {
		t.Errorf("got %v, and then %v", first, second)
	}
}

func TestBindSaysHowToNameAnExport(t *testing.T) {
	absent := apierrors.NewNotFound(apiExports.GroupResource(), "forges")
	forbidden := apierrors.NewForbidden(apiBindings.GroupResource(), "forges", errors.New("no permission to bind"))
	for _, c := range []struct {
		export  Name
		err     error
		hasHint bool
	}{
		{Name{Path: "root:provider", Name: "forges"}, absent, true},
		{Name{Name: "forges.example.org"}, absent, true},
		{Name{Path: "root:provider", Name: "forges"}, forbidden, true},
		{Name{Path: "root:provider", Name: "forges.example.org"}, forbidden, false},
	} {
		if err := c.export.withHint(c.err); !errors.Is(err, c.err) || strings.Contains(err.Error(), "PLURAL.GROUP") != c.hasHint {
			t.Errorf("%s: %v", c.export, err)
		}
	}
}

func TestBindSaysWhatItHasWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := newBinding("new", Name{Name: "new.example.org"})
		stuck.Object["status"] = map[string]any{"conditions": []any{
			map[string]any{"type": "APIExportValid", "status": "True"},
			map[string]any{"type": "BindingUpToDate", "status": "False", "message": "naming conflict"},
		}}
		c := &Client{bindings: fake.NewSimpleDynamicClient(runtime.NewScheme(), stuck).Resource(apiBindings)}
		err := c.awaitUsable(t.Context(), "new")
		if err == nil || !strings.HasSuffix(err.Error(), "describe apibinding new\n  BindingUpToDate: \"naming conflict\"") {
			t.Errorf("got %v", err)
		}
	})
}
