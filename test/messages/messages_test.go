package messages

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const root = "../.."

var (
	// statusConstant matches the names of the API's constants that appear in a status.
	statusConstant = regexp.MustCompile(`^(Reason|Condition|State|Summary)`)
	codeSpan       = regexp.MustCompile("`([^`]+)`")
	// foreign marks a row that quotes another program.
	foreign = regexp.MustCompile(`from (kcp|Kubernetes)\b`)
	// joint is where a message has a variable part, or may be joined from several strings.
	joint = regexp.MustCompile(`\.\.\.|[:;,] `)
)

func TestThePageHasEveryReasonAndState(t *testing.T) {
	quoted, found := quotes(t), 0
	inspect(t, "pkg/apis/krop", func(node ast.Node) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || len(spec.Values) == 0 || !statusConstant.MatchString(spec.Names[0].Name) {
			return
		}
		found++
		if value := stringOf(spec.Values[0]); !slices.Contains(quoted, value) {
			t.Errorf("docs/reference/errors.md has no row for %s (%q)", spec.Names[0].Name, value)
		}
	})
	if found == 0 {
		t.Error("pkg/apis has no reasons or states")
	}
}

func TestWhatThePageQuotesIsInTheSources(t *testing.T) {
	var sources strings.Builder
	for _, folder := range []string{"cmd/krop", "internal", "manifests", "pkg"} {
		inspect(t, folder, func(node ast.Node) { sources.WriteString(stringOf(node)) })
	}
	for _, quote := range quotes(t) {
		for _, part := range joint.Split(quote, -1) {
			if part = strings.Trim(part, ` ".()`); !strings.Contains(sources.String(), part) {
				t.Errorf("docs/reference/errors.md quotes %q, but no source has %q", quote, part)
			}
		}
	}
}

// quotes returns the code spans in the first column of the page's tables, except for foreign rows.
func quotes(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root, "docs/reference/errors.md"))
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for line := range strings.Lines(string(page)) {
		cell, _, _ := strings.Cut(line, " | ")
		if !strings.HasPrefix(cell, "| ") || foreign.MatchString(codeSpan.ReplaceAllString(cell, "")) {
			continue
		}
		for _, match := range codeSpan.FindAllStringSubmatch(cell, -1) {
			found = append(found, match[1])
		}
	}
	return found
}

// inspect visits the syntax nodes of all Go files below a folder, except for tests.
func inspect(t *testing.T, folder string, visit func(ast.Node)) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(root, folder), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			visit(node)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// stringOf returns the value of a string literal, and "" for any other node.
func stringOf(node ast.Node) string {
	if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		if text, err := strconv.Unquote(literal.Value); err == nil {
			return text
		}
	}
	return ""
}
