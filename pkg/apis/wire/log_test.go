package wire

import (
	"net/url"
	"strings"
	"testing"
)

func TestOptionsSurviveTheQuery(t *testing.T) {
	for _, want := range []LogOptions{{}, {Resource: "a", Container: "b", TailLines: MaxLogLines, SinceSeconds: 3, Previous: true, Timestamps: true, Follow: true}} {
		if got, err := ParseLogOptions(want.Query()); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
	if got, err := ParseLogOptions(url.Values{"timeout": {"5s"}}); err != nil || got != (LogOptions{TailLines: DefaultLogLines}) {
		t.Errorf("the defaults are %+v, %v", got, err)
	}
}

func TestBadParametersAreNamed(t *testing.T) {
	for _, query := range []string{"tailLines=5001", "tailLines=-1", "tailLines=", "sinceSeconds=0", "previous=maybe", "follow=on", "limitBytes=1", "pod=a"} {
		name, value, _ := strings.Cut(query, "=")
		if _, err := ParseLogOptions(url.Values{name: {value}}); err == nil || !strings.Contains(err.Error(), `"`+name+`"`) {
			t.Errorf("%s: got %v", query, err)
		}
	}
}
