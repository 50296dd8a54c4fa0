package events

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestALongMessageIsCutBetweenCharacters(t *testing.T) {
	fits := strings.Repeat("ä", maxMessage)
	for message, want := range map[string]string{fits: fits, fits + "ä": strings.Repeat("ä", maxMessage-1) + "…"} {
		if got := newEvent(&unstructured.Unstructured{}, Event{Message: message}, time.Now()).Message; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
