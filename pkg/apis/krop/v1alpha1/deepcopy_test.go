package v1alpha1

import "testing"

func TestACopyOfChildLimitsKeepsItsValues(t *testing.T) {
	limit := int32(3)
	copied := (&ChildLimits{Consumer: &limit, Provider: &limit}).DeepCopy()
	limit++
	if *copied.Consumer != 3 || *copied.Provider != 3 {
		t.Errorf("the copy allows %d and %d children, want 3 and 3", *copied.Consumer, *copied.Provider)
	}
}
