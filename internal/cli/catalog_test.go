package cli

import (
	"bufio"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/client/offerings"
)

func TestADescriptionStaysInItsCell(t *testing.T) {
	all := []offerings.Offering{{Name: "root:a:caches.example.org", Kind: "A\tB", Description: "one\nroot:b\t\x1b[32m\u202e" + strings.Repeat("ü", 100) + "end"}}
	for format, isWhole := range map[string]bool{"": false, "wide": true} {
		var out strings.Builder
		err := printCatalog(&out, all, format)
		if got := out.String(); err != nil || strings.Count(got, "\n") != 2 || strings.ContainsAny(got, "\x1b\u202e\ufffd") || strings.Contains(got, "end") != isWhole {
			t.Errorf("-o %q: got %q, %v", format, got, err)
		}
	}
}

func TestOnlyYesAcceptsAnotherProvidersClaims(t *testing.T) {
	step := offerings.Step{Export: "root:b:nets.example.org", NeededBy: "root:a:apps.example.org", NeedsConfirmation: true}
	for typed, want := range map[string]bool{"y\n": true, "Yes\r\n": true, "\n": false, "no\n": false, "": false} {
		var notes strings.Builder
		if got := confirmClaims(t.Context(), bufio.NewReader(strings.NewReader(typed)), &notes, step); got != want || !strings.Contains(notes.String(), "another provider") {
			t.Errorf("%q: got %t after %q", typed, got, notes.String())
		}
	}
}
