package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/schemas"
)

// editorSchema is in a hidden folder, so that neither kubectl apply -f nor krop reads it as an object.
const editorSchema = ".schemas/blueprint.json"

func newInitCommand() *cobra.Command {
	var group string
	command := &cobra.Command{
		Use:   "init NAME",
		Short: "Create a folder with a small blueprint and an instance",
		Long: `Create the folder NAME with a small blueprint and an instance, as the start of your own API. No server is needed.

NAME is a noun in the singular, and becomes the kind: web-app gives WebApp. The folder must not exist yet.
It also gets ` + editorSchema + `, which editors with YAML support use to check and complete the blueprint,
and two cases for krop test.`,
		Example: `  krop init web-app

  # In your own API group
  krop init database --group db.example.com`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			s := starter{Folder: args[0], Group: group, Krop: calledAs(command)}
			if err := s.complete(); err != nil {
				return err
			}
			if err := s.create(); err != nil {
				return err
			}
			return starterTexts.ExecuteTemplate(command.OutOrStdout(), "next.tmpl", s)
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVar(&group, "group", "example.org", "API group of the kind. It cannot change once the API is published.")
	describe(command, own, nil)
	return command
}

func (s starter) create() error {
	files, err := s.files()
	if err != nil {
		return err
	}
	return createFolder(s.Folder, append(files[:], manifest.File{Name: editorSchema, Text: schemas.Blueprint}))
}

// createFolder writes only into a folder that it has made itself, and leaves none if it fails.
func createFolder(folder string, files []manifest.File) error {
	if err := os.Mkdir(folder, 0o755); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%q already exists: choose another name, or run the command in another folder", folder)
	} else if err != nil {
		return err
	}
	if err := writeBelow(folder, files); err != nil {
		return errors.Join(err, os.RemoveAll(folder))
	}
	return nil
}

func writeBelow(folder string, files []manifest.File) error {
	for _, file := range files {
		path := filepath.Join(folder, file.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(file.Text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
