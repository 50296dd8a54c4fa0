package wire

import (
	"net/url"
	"reflect"
	"strings"
	"testing"
)

func TestAccessOptionsSurviveTheQuery(t *testing.T) {
	for subresource, want := range map[string]AccessOptions{
		ExecSubresource:        {Resource: "a/b", Pod: "p", Container: "c", Command: []string{"sh", "", "a b&c"}, Stdin: true, TTY: true},
		PortForwardSubresource: {Port: 65535},
		RunSubresource:         {},
	} {
		if got, err := ParseAccessOptions(subresource, want.Query()); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestBadAccessParametersAreNamed(t *testing.T) {
	for request, name := range map[string]string{
		"exec?stdin=true": "command", "exec?command=a&port=1": "port", "exec?command=a&tty=maybe": "tty", "run?dryRun=All": "dryRun",
		"portforward?": "port", "portforward?port=65536": "port", "portforward?port=1&port=2": "port", "portforward?port=1,2": "port",
	} {
		subresource, text, _ := strings.Cut(request, "?")
		query, _ := url.ParseQuery(text)
		if _, err := ParseAccessOptions(subresource, query); err == nil || !strings.Contains(err.Error(), `"`+name+`"`) {
			t.Errorf("%s: got %v", request, err)
		}
	}
}
