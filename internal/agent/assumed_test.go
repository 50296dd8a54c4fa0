package agent

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func TestAnAssumedClusterBindingYieldsOnlyToWhatItWouldWiden(t *testing.T) {
	now := time.Now()
	aged := func(namespace, name string, age time.Duration) api.Binding {
		return api.Binding{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, CreationTimestamp: metav1.NewTime(now.Add(-age))}}
	}
	for name, c := range map[string]struct {
		age   time.Duration
		other api.Binding
		want  bool
	}{
		"an earlier Binding":      {0, aged("a", "shop", time.Hour), true},
		"a slow clock":            {clockSkew / 2, aged("a", "shop", time.Hour), true},
		"it was there before":     {2 * clockSkew, aged("a", "shop", time.Hour), false},
		"a later Binding":         {0, aged("a", "shop", -time.Hour), false},
		"that of another purpose": {0, aged("a", "other", time.Hour), false},
	} {
		assumed := aged("", "shop", c.age)
		assumed.Annotations = map[string]string{api.AnnotationAssumedSince: now.Format(time.RFC3339)}
		if got := widensUnasked(assumed, []api.Binding{assumed, c.other}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
