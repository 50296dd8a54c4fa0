// Command newlines checks the lines of Go that were added after a commit, against rules that older lines need not keep. Run it with
// hack/lint.sh lines, which names the commit.
package main

import (
	"fmt"
	"os"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: newlines COMMIT, in the root of the checkout")
		os.Exit(2)
	}
	added, err := addedSince(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "newlines:", err)
		os.Exit(2)
	}
	for _, f := range added {
		fmt.Printf("%s:%d: %s\n", f.file, f.line, f.rule)
	}
	if len(added) > 0 {
		os.Exit(1)
	}
}
