package manual

import (
	"slices"
	"strings"
	"testing"
)

var page = Page{Path: "page.md", Text: strings.ReplaceAll(`## Steps
1. Run:
   '''sh
   # no heading

   echo one
   '''

'''text
one
'''
`, "'", "`")}

func TestBlocksKeepTheirPlaceAndLoseTheirIndentation(t *testing.T) {
	want := []Block{
		{Language: "sh", Text: "# no heading\n\necho one\n", Heading: "Steps", Before: "## Steps\n1. Run:", Line: 3},
		{Language: "text", Text: "one\n", Heading: "Steps", Line: 9},
	}
	if got := page.Blocks(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestABlockIsFoundOnlyInItsLanguage(t *testing.T) {
	if got, err := page.Find("text", "one"); err != nil || got != "one\n" {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := page.Find("text", "echo"); err == nil {
		t.Errorf("found %q", got)
	}
}
