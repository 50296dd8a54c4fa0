package kro

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine"
)

func TestOutsideDataIsChecked(t *testing.T) {
	for fields, want := range map[string]string{
		"outsideData: {names: [spec.type]}":                       "",
		"outsideData: {names: [spec.other]}":                      "Service has no field spec.other",
		"outsideData: {names: ['spec.ports[*].name']}":            "a single value",
		"outsideData: {names: [spec.type]}, holdsData: false":     "can't have holdsData: false",
		"outsideData: {deletedWithChild: true}, target: consumer": "provider or host",
	} {
		_, errs := compileResources(t, "  - {id: a, "+fields+", template: {apiVersion: v1, kind: Service, metadata: {name: a}}}")
		if (len(errs) == 0) != (want == "") || !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: got %v, want %q", fields, errs, want)
		}
	}
}

func TestOnlyAnEditOfWhatIdentifiesOutsideDataIsARisk(t *testing.T) {
	edition := func(more, spec string) engine.Edition {
		fields := more + queueWith(spec)
		resources := blueprintFromYAML(t, []byte("spec: {resources: [{id: queue, "+fields+"}]}")).Spec.Resources
		return engine.Edition{Program: revisionWithQueue(t, "v1", fields, ""), Resources: resources}
	}
	for _, test := range []struct {
		more, spec string
		want       bool
	}{
		{"", "name: a, type: b", false}, {"", "name: b", true}, {"", "name: a, vhost: b", true},
		{"unique: [], shared: true, ", "name: b", true}, {"outsideData: {names: []}, ", "name: b", false},
	} {
		if got := engine.Risks(edition("", "name: a"), edition(test.more, test.spec)); (len(got) > 0) != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
