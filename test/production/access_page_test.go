package production

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables in docs/reference/access.md")

const (
	page  = "../../docs/reference/access.md"
	begin = "<!-- tables: written by go test ./test/production -run Page -update -->\n"
	end   = "<!-- end of tables -->\n"
)

// TestPageHasTheTable compares docs/reference/access.md with the table that the requests are held to.
func TestPageHasTheTable(t *testing.T) {
	content, err := os.ReadFile(page)
	must(t, err)
	before, rest, found := strings.Cut(string(content), begin)
	_, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("%s has no place for the tables: want %q and %q", page, begin, end)
	}
	want := before + begin + rendered() + end + after
	if want == string(content) {
		return
	}
	if !*update {
		t.Fatalf("%s differs from the table in the test: go test ./test/production -run Page -update", page)
	}
	must(t, os.WriteFile(page, []byte(want), 0o644))
}

// TestEveryRowCounts finds rows that earlier ones hide.
func TestEveryRowCounts(t *testing.T) {
	used := map[*row]bool{}
	for _, way := range ways {
		for _, what := range objectsOf(way) {
			for _, who := range callers {
				used[rowOf(way, who, what)] = true
			}
		}
		for i, row := range table[way] {
			if !used[&table[way][i]] {
				t.Errorf("%s: row %d is about nothing: %s", way, i+1, row)
			}
		}
	}
}

// rendered is the table as people read it.
func rendered() string {
	var b strings.Builder
	for _, way := range ways {
		fmt.Fprintf(&b, "\n## %s\n\n", way)
		b.WriteString("| who | asks for | get | list, watch | create | update, patch, apply | delete, deletecollection | because |\n|---|---|---|---|---|---|---|---|\n")
		for _, row := range table[way] {
			b.WriteString(row.String() + "\n")
		}
	}
	b.WriteString("\n")
	return b.String()
}

// String is a line of the page.
func (r row) String() string {
	cells := []string{named(r.who, "anybody"), named(r.what, "anything")}
	for _, code := range r.codes {
		cells = append(cells, strconv.Itoa(code))
	}
	return "| " + strings.Join(append(cells, r.because), " | ") + " |"
}

// named lists names, or says what none means.
func named[name ~string](names []name, none string) string {
	if len(names) == 0 {
		return none
	}
	all := make([]string, 0, len(names))
	for _, each := range names {
		all = append(all, string(each))
	}
	return strings.Join(all, "; ")
}
