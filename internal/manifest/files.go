package manifest

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxFileBytes bounds each file, and standard input. It holds a thousand large CustomResourceDefinitions.
const MaxFileBytes = 64 << 20

// File is the text of a file, in UTF-8.
type File struct{ Name, Text string }

// Load reads files, folders, and - for standard input. A file that is named twice is read once. The warnings name what is left out
// of the folders, except for hidden folders, cases of krop test and files of other types.
func Load(names []string, stdin io.Reader, recursive bool) (files []File, warnings []string, _ error) {
	found, err := find(names, recursive)
	if err != nil {
		return nil, nil, err
	}
	warnings = append(found.warnings(), found.repeated()...)
	for _, path := range found.paths {
		file, err := load(path, stdin)
		switch {
		case err != nil:
			return nil, nil, err
		case !found.named.Has(path) && file.isCase():
		case !found.named.Has(path) && file.isOfAnotherTool():
			warnings = append(warnings, path+" is left out: it has no kind")
		default:
			files = append(files, file)
		}
	}
	return files, warnings, nil
}

func load(path string, stdin io.Reader) (_ File, err error) {
	var content []byte
	if path == "-" {
		path = "stdin"
		content, err = readBounded(path, stdin)
	} else {
		content, err = ReadFile(path)
	}
	if err != nil {
		return File{}, err
	}
	// cli-runtime does this only for files that it opens itself.
	if content, _, err = transform.Bytes(unicode.BOMOverride(unicode.UTF8.NewDecoder()), content); err != nil {
		return File{}, fmt.Errorf("%s: %w", path, err)
	}
	return File{Name: path, Text: strings.ReplaceAll(string(content), "\r\n", "\n")}, nil
}

// ReadFile is os.ReadFile within MaxFileBytes.
func ReadFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err == nil && info.Size() > MaxFileBytes {
		return nil, tooLarge(path)
	}
	return readBounded(path, file) // a pipe has no size
}

func readBounded(name string, from io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(from, MaxFileBytes+1))
	if len(content) > MaxFileBytes {
		return nil, tooLarge(name)
	}
	return content, err
}

func tooLarge(name string) error {
	return fmt.Errorf("%s is larger than the limit of %d MiB for one file", name, MaxFileBytes>>20)
}
