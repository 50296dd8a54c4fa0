package cli

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAPlanComparesLongTextsByLines(t *testing.T) {
	var text planText
	text.fields("", []v1alpha1.FieldChange{
		{Path: "long", Old: []byte(`"a\nb\nc\nd\ne"`), New: []byte(`"a\n\u001b\nc\nd\ne\nf"`)},
		{Path: "short", Old: []byte(`"a\nb"`), New: []byte(`"a\nc"`)},
	}, 0)
	const want = `~ long: in these lines
    - 2: "b"
    + 2: "\x1b"
    + 6: "f"
~ short: "a\nb" → "a\nc"
`
	if got := text.String(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
