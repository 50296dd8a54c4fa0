package placement

import (
	"context"
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

type sameForAll struct {
	isOpen bool
	err    error
}

func (s sameForAll) IsSchedulable(context.Context, v1alpha1.HostKey) (bool, error) {
	return s.isOpen, s.err
}

func TestWithoutFormerChildrenTheStateOfThePlansHostDecides(t *testing.T) {
	for name, c := range map[string]struct {
		hosts sameForAll
		host  string
		err   error
	}{
		"schedulable":                 {sameForAll{isOpen: true}, "second", nil},
		"unschedulable":               {sameForAll{}, "", ErrUnschedulable},
		"missing, as dry runs report": {sameForAll{err: plane.ErrNoSuchHost}, "second", nil},
		"unknown":                     {sameForAll{err: plane.ErrNotReachable}, "", plane.ErrNotReachable},
	} {
		of := pass.Instance{Program: &engine.Program{Hosts: []string{"first", "second"}}}
		placer := Placer{Hosts: c.hosts, Planes: new(plane.Set), Instance: of}
		host, _, err := placer.Admit(t.Context(), &engine.Plan{Host: "second"})
		if host != c.host || !errors.Is(err, c.err) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, host, err, c.host, c.err)
		}
	}
}
