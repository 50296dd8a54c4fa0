package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// addedSince returns the findings of the working tree that the commit lacks. Each finding of the commit excuses one with the same text,
// in any file. So a line may move, but a copy of it is new.
func addedSince(commit string) ([]finding, error) {
	changed := func(filter string) ([]string, error) {
		return goFiles("diff", "--name-only", "--no-renames", "--diff-filter="+filter, commit)
	}
	earlier, err := changed("a") // all but the added ones
	if err != nil {
		return nil, err
	}
	tracked, errTracked := changed("d") // all but the deleted ones
	untracked, errUntracked := goFiles("ls-files", "--others", "--exclude-standard")
	old, errOld := checkAll(earlier, func(name string) ([]byte, error) { return git("cat-file", "blob", commit+":"+name) })
	found, err := checkAll(slices.Concat(tracked, untracked), os.ReadFile)
	if err := errors.Join(errTracked, errUntracked, errOld, err); err != nil {
		return nil, err
	}
	return without(found, old), nil
}

// without first excuses the lines that have stayed in their file, so that a copy is reported and not its original.
func without(found, old []finding) []finding {
	for _, mayMove := range []bool{false, true} {
		var left []finding
		for _, f := range found {
			i := slices.IndexFunc(old, func(o finding) bool { return o.rule == f.rule && o.text == f.text && (mayMove || o.file == f.file) })
			if i < 0 {
				left = append(left, f)
			} else {
				old = slices.Delete(old, i, i+1)
			}
		}
		found = left
	}
	return found
}

func checkAll(names []string, read func(name string) ([]byte, error)) (all []finding, _ error) {
	for _, name := range names {
		source, err := read(name)
		if err != nil {
			return nil, err
		}
		found, err := check(name, string(source))
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// goFiles runs a command of git that lists files.
func goFiles(command ...string) ([]string, error) {
	list, err := git(append(command, "-z", "--", "*.go", ":(exclude,glob)**/testdata/**")...)
	return strings.FieldsFunc(string(list), func(r rune) bool { return r == 0 }), err
}

func git(arguments ...string) ([]byte, error) {
	var said strings.Builder
	command := exec.Command("git", arguments...)
	command.Stderr = &said
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w: %s", arguments[0], err, strings.TrimSpace(said.String()))
	}
	return out, nil
}
