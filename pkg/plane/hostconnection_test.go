package plane

import (
	"errors"
	"strings"
	"testing"
)

func TestAProvidersHostMustShowItsIdentityAndLearnsNoOther(t *testing.T) {
	identity := &hostIdentity{pins: fixedPin("own"), ofProvider: true}
	if err := identity.admit(t.Context(), "own"); err != nil {
		t.Errorf("its own identity: %v", err)
	}
	for _, found := range []string{"", "foreign"} {
		if err := identity.admit(t.Context(), found); !errors.Is(err, ErrWrongHost) || strings.Contains(err.Error(), "foreign") {
			t.Errorf("%q: got %v, want ErrWrongHost without that identity", found, err)
		}
	}
}
