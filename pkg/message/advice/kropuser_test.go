package advice

import (
	"fmt"
	"testing"
)

func TestOnlyAnotherUserThanTheDefaultNeedsAFlag(t *testing.T) {
	for user, want := range map[string]string{"krop": "", "composer": " --krop-user=composer", `a "b"`: ` --krop-user='a "b"'`} {
		refusal := fmt.Errorf("secrets is forbidden: User %q cannot get resource", user)
		if got := UserFlag(RefusedUser(refusal)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
