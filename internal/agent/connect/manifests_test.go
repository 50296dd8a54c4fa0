package connect

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestTheAgentGetsOnlyTheSecretsOfConnectedNamespaces(t *testing.T) {
	o := Options{Name: "shop"}
	o.APIs, o.Namespaces = apiA, teamX
	objects, err := o.manifests(nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, object := range objects {
		if strings.Contains(fmt.Sprint(object.Object["rules"]), "secrets") || object.Object["spec"] != nil {
			got = append(got, path.Join(object.GetKind(), object.GetNamespace()))
		}
	}
	if want := []string{"Role/x", "Connection", "Binding/x"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
