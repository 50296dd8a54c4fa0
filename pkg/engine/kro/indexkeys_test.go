package kro

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestTheKeyOfAnIndexIsRead(t *testing.T) {
	for _, lookUp := range []string{
		`${cel.bind(m, {"v": "first", "w": "second"}, m[%s])}`,
		`${cel.bind(m, {"v": "first"}, m[?%s].orValue("second"))}`,
		`${extra.data[?(%s == "v" ? "k" : "absent")].hasValue() ? "first" : "second"}`,
	} {
		program := programOfResources(t, withReader(`forEach: [{key: '${["v", "w"]}'}]`, "reader-${key}", fmt.Sprintf(lookUp, "key")))
		var got []string
		for _, child := range planOfParts(t, program, "{text: a}").Node("reader").Children {
			value, _, _ := unstructured.NestedString(child.Object.Object, "data", "a")
			got = append(got, value)
		}
		if !slices.Equal(got, []string{"first", "second"}) {
			t.Errorf("%s: the items have %q", lookUp, got)
		}
		program = programOfResources(t, withReader("target: consumer", "reader", fmt.Sprintf(lookUp, "slow.kind")))
		if got := readersValue(planOfParts(t, program, "{text: a}")); got != "waits" {
			t.Errorf("%s: with a key from a resource that is not ready, got %q", lookUp, got)
		}
	}
}
