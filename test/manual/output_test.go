package manual

import "testing"

func TestOutputMayDifferOnlyInWhatVaries(t *testing.T) {
	for _, c := range []struct {
		shown, printed string
		want           bool
	}{
		{"shop  True  1s", "shop True 2m3s", true},
		{"shop  True  1s", "shop False 1s", false},
		{"shop-okd7bxol2rvvq", "shop-fvshl7mjbnnbq", true},
		{"shop-okd7bxol2rvvq", "blog-okd7bxol2rvvq", false},
		{"revision 2", "revision 3", false},
		{"created", "created\nWaiting for the APIBinding (2s)", true},
		{"created", "Warning: no\ncreated", false},
		{"created", "created\nWarning: no", false},
		{"a\n...\nd", "a\nb\nc\nd", true},
		{"a\n...\nd", "a\nd", true},
		{"a\n...\nd", "d\na", false},
		{"...\nready", "not ready", false},
	} {
		if got := Matches(c.shown, c.printed); got != c.want {
			t.Errorf("%q for %q: got %t", c.shown, c.printed, got)
		}
	}
}
