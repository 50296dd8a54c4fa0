package absence

import (
	"strings"
	"testing"
)

func TestLongOrphansCountAgainstLimitsAndCanStillBeTakenBack(t *testing.T) {
	s := newScene(t, "counted").bind()
	var restore func()
	whileDown(t, func() { restore = backUp(t, "krop") })
	s.applyCrate("a", "", "data: false")
	s.applyCrate("b", "", "data: false")
	before := s.children()
	whileDown(t, restore)
	s.awaitOrphans("a-plain InstanceAbsent", "b-plain InstanceAbsent")

	s.kubectl(s.provider, "patch", "rgd/crates", "--type=merge", "-p", `{"spec":{"limits":{"instances":1,"children":{"host":1}}}}`)
	const want = "used: instances=2,children.host=2"
	if _, err := bed.Kubectl(s.consumer).Apply(t.Context(), crate("c", "", "data: false")); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a new instance: %v, want %q", err, want)
	}
	s.applyCrate("a", "", "data: false")
	s.awaitOrphans("b-plain InstanceAbsent")
	s.awaitChildren(before)
}
