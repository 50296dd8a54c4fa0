package agent

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func TestTheListOfForgottenInstancesIsBoundedAndSteady(t *testing.T) {
	c, s := &controller{}, &session{ctx: t.Context(), key: sessionKey{workspace: &client{}}}
	c.sessions.add("stores", s)
	for i := range mostForgotten {
		s.forgotten.set(instance.Key{Namespace: "many", Name: fmt.Sprint(i)}, finding{uid: "uid"})
	}
	s.forgotten.set(instance.Key{Namespace: "one", Name: "settled"}, finding{uid: "uid"})
	s.forgotten.set(instance.Key{Namespace: "one", Name: "new"}, finding{"uid", time.Now().Add(time.Hour)})
	for namespace, count := range map[string]int{"": mostForgotten + 1, "one": 1} {
		binding := api.Binding{Spec: api.BindingSpec{APIs: []api.API{{Name: "stores"}}}}
		binding.Namespace = namespace
		got := c.forgottenOf(binding)
		if got == nil || got.Count != count || len(got.Instances) != min(count, mostForgotten) {
			t.Fatalf("namespace %q: %+v", namespace, got)
		}
		binding.Status.Forgotten = got
		for name, next := range map[string]*controller{"the same agent": c, "one without a workspace": {}} {
			if again := next.forgottenOf(binding); !reflect.DeepEqual(again, got) {
				t.Errorf("namespace %q: %s changes the list to %+v", namespace, name, again)
			}
		}
	}
}
