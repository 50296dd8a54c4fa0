package manifest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/manifest"
)

// tree has the texts of files by their paths. A text that begins with -> makes a link.
type tree map[string]string

func (files tree) write(t *testing.T) {
	t.Chdir(t.TempDir())
	for path, text := range files {
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if target, isLink := strings.CutPrefix(text, "->"); err == nil && isLink {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestWhatAFolderHasIsReadOrNamed(t *testing.T) {
	for name, c := range map[string]struct {
		files                tree
		names, read, leftOut string
		isFlat               bool
	}{
		"repository": {
			files: tree{"a.yaml": first, ".b.yaml": second, ".github/ci.yml": "on: push", ".lint.yml": "a: b", "README.md": "", "kustomization.yaml": "patches: [{kind: A}]"},
			names: ".", read: ".b.yaml a.yaml", leftOut: ".lint.yml kustomization.yaml",
		},
		"hidden but named": {files: tree{".p/a.yaml": first, ".b.yaml": "a: b"}, names: ". .p .b.yaml", read: ".b.yaml .p/a.yaml"},
		"forgotten kind":   {files: tree{"a.yaml": "a: b"}, names: ".", read: "a.yaml"},
		"mounted ConfigMap": {
			files: tree{"..2026/a.yaml": first, "..2026/sub/b.yaml": second, "..data": "->..2026", "a.yaml": "->..data/a.yaml", "sub": "->..data/sub"},
			names: ".", read: "a.yaml sub/b.yaml",
		},
		"link outside":  {files: tree{"q/a.yaml": first, "p/q": "->../q"}, names: "p", leftOut: "p/q"},
		"named link":    {files: tree{"q/a.yaml": first, "p/q": "->../q"}, names: "p p/q", read: "p/q/a.yaml"},
		"loops":         {files: tree{"p/v1/a.yaml": first, "p/latest": "->v1", "p/v1/back": "->..", "p/self": "->self", "p/up": "->.."}, names: "p", read: "p/v1/a.yaml", leftOut: "p/self p/up"},
		"near misses":   {files: tree{"a.YAML": first, "b.yaml.txt": second, "c.xpkg": "", "out/oci-layout": "", "out/index.json": "{}"}, names: ".", leftOut: "a.YAML b.yaml.txt c.xpkg out"},
		"not recursive": {files: tree{"a.yaml": first, "sub/b.yaml": second, ".git/c": ""}, names: ".", isFlat: true, read: "a.yaml", leftOut: "sub"},
	} {
		t.Run(name, func(t *testing.T) {
			c.files.write(t)
			files, warnings, err := manifest.Load(strings.Fields(c.names), nil, !c.isFlat)
			var read, leftOut []string
			for _, file := range files {
				read = append(read, file.Name)
			}
			for _, warning := range warnings {
				leftOut = append(leftOut, strings.Fields(warning)[0])
			}
			if err != nil || strings.Join(read, " ") != c.read || strings.Join(leftOut, " ") != c.leftOut {
				t.Errorf("read %q, warned %q, %v", read, warnings, err)
			}
		})
	}
}

func TestFilesAndStandardInputAreBounded(t *testing.T) {
	full := strings.Repeat("#", manifest.MaxFileBytes)
	tree{"full": full, "large.yaml": full + "#"}.write(t)
	if content, err := manifest.ReadFile("full"); err != nil || len(content) != len(full) {
		t.Errorf("%d bytes, %v", len(content), err)
	}
	for name, want := range map[string]string{".": "large.yaml", "-": "stdin"} {
		if got := found(full+"#", name); !strings.HasPrefix(got, want+" is larger than the limit of 64 MiB") {
			t.Error(got)
		}
	}
}

func TestACharacterThatLooksLikeASpaceIsNamed(t *testing.T) {
	const script = "script: |\n  all:\n  \tmake\n  \u00a0text\n"
	for text, want := range map[string]string{
		both + "\tnamespace: a\n":                   "line 10 has a tab",
		first + script + "spec:\n\ta: b\n":          "line 10 has a tab",
		first + "spec:\n\u00a0\u00a0a: b\n  c: d\n": "line 6 has a no-break space (U+00A0)",
		"apiVersion: v1\nkind:\u00a0A\n":            "line 2 has a no-break space",
		first + "spec:\n\u00a0\u00a0a: b\n":         "stdin:6 has a no-break space",
		first + script:                              "",
		first + script + "a: b: c\n":                "",
	} {
		_, said, err := manifest.Read([]string{"-"}, strings.NewReader(text))
		if err != nil {
			said = append(said, err.Error())
		}
		if got := strings.Join(said, " "); !strings.Contains(got, want) || want == "" && strings.Contains(got, " has a ") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestBothPathsOfOneFileAreNamed(t *testing.T) {
	tree{"sub/a.yaml": first, "a.yaml": "->sub/a.yaml"}.write(t)
	if _, warnings, err := manifest.Load([]string{"."}, nil, true); len(warnings) != 1 || !strings.HasPrefix(warnings[0], "sub/a.yaml is the same file as a.yaml") {
		t.Errorf("%q, %v", warnings, err)
	}
}
