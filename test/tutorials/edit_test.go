package tutorials

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"go.opendefense.cloud/krop/test/manual"
)

var instruction = regexp.MustCompile("\\b(as|the end of|in)\\s`([^`]+\\.yaml)`:$")

// edit changes a file below dir, if the words before the block ask for that.
func edit(dir string, block manual.Block) error {
	words := instruction.FindStringSubmatch(block.Before)
	if words == nil {
		return nil
	}
	how, file := words[1], filepath.Join(dir, words[2])
	if how == "as" {
		return os.WriteFile(file, []byte(block.Text), 0o600)
	}
	old, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text := string(old) + block.Text
	if how == "in" {
		if text, err = patched(string(old), block.Text); err != nil {
			return err
		}
	}
	return os.WriteFile(file, []byte(text), 0o600)
}

// patched applies a diff without headers. Its lines must leave the reader no doubt about the place.
func patched(text, diff string) (string, error) {
	before, after := "\n", "\n"
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	if count := strings.Count(text, before); count != 1 {
		return "", fmt.Errorf("the file has these lines %d times:%s", count, before)
	}
	return strings.Replace(text, before, after, 1), nil
}
