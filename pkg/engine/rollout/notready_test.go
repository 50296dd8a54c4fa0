package rollout_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

func TestASummaryIsBoundedAndNoConsumerHidesAnother(t *testing.T) {
	all := []v1alpha1.NotReadyInstance{
		{Workspace: "quiet", Name: "newer", State: v1alpha1.SummaryInProgress, Since: new(metav1.Unix(2, 0))},
		{Workspace: "quiet", Name: "older", State: v1alpha1.SummaryInProgress, Since: new(metav1.Unix(1, 0))},
	}
	for i := range 50 {
		all = append(all, v1alpha1.NotReadyInstance{
			Workspace: "noisy", Name: fmt.Sprintf("%02d", i), State: v1alpha1.SummaryError, Message: strings.Repeat("€", 1000), Since: new(metav1.Unix(3, 0)),
		})
	}
	got := rollout.SummarizeNotReady(all)
	var names []string
	for _, each := range got.Instances {
		names = append(names, each.Name)
		if len(each.Message) > 520 || !utf8.ValidString(each.Message) {
			t.Errorf("the message of %s is %q", each.Name, each.Message)
		}
	}
	if want := "00 01 02 03 04 05 06 07 older newer"; got.Count != 52 || strings.Join(names, " ") != want {
		t.Errorf("%v of %d, want %s of 52", names, got.Count, want)
	}
	slices.Reverse(all)
	if again := rollout.SummarizeNotReady(all); !reflect.DeepEqual(again, got) {
		t.Errorf("the summary depends on the order of the instances: %+v", again)
	}
}
