package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/cli-runtime/pkg/resource"

	"go.opendefense.cloud/krop/internal/manifest"
)

// objects reads the files as the other commands do, and decodes them as kubectl apply does.
func (o planOptions) objects(stdin io.Reader, stderr io.Writer) ([]*resource.Info, error) {
	namespace, enforced, err := o.kubectl.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, err
	}
	builder := resource.NewBuilder(o.kubectl).Unstructured().NamespaceParam(namespace).DefaultNamespace().Flatten()
	if enforced {
		builder.RequireNamespace()
	}
	files, err := o.addFiles(builder, stdin, stderr)
	if err != nil {
		return nil, err
	}
	found, err := builder.Do().Infos()
	for i := 0; err != nil && i < len(files); i++ {
		if _, unread := files[i].Documents(); errors.As(unread, new(*manifest.SpaceError)) {
			return nil, unread
		}
	}
	return found, err
}

// addFiles keeps the order of files and addresses.
func (o planOptions) addFiles(builder *resource.Builder, stdin io.Reader, stderr io.Writer) (all []manifest.File, _ error) {
	hasAddress := false
	for names := o.files.Filenames; len(names) > 0; {
		var local []string
		for ; len(names) > 0 && !isAddress(names[0]); names = names[1:] {
			local = append(local, expandPattern(names[0])...)
		}
		files, warnings, err := manifest.Load(local, stdin, o.files.Recursive)
		if err != nil {
			return nil, err
		}
		warnOf(stderr, warnings...)
		for _, file := range files {
			builder.Stream(strings.NewReader(file.Text), file.Name)
		}
		if all = append(all, files...); len(names) > 0 {
			builder.FilenameParam(false, &resource.FilenameOptions{Filenames: names[:1]})
			names, hasAddress = names[1:], true
		}
	}
	if len(all) == 0 && !hasAddress {
		return nil, fmt.Errorf("error reading %v: recognized file extensions are %v", o.files.Filenames, resource.FileExtensions)
	}
	return all, nil
}

func isAddress(name string) bool {
	return strings.HasPrefix(name, "http://") || strings.HasPrefix(name, "https://")
}

// expandPattern expands a pattern that is not the name of a file, as kubectl does.
func expandPattern(name string) []string {
	if _, err := os.Stat(name); err != nil {
		if matches, _ := filepath.Glob(name); len(matches) > 0 { // a malformed pattern is a missing file
			return matches
		}
	}
	return []string{name}
}
