package cli

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"text/template"

	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/manifest"
)

var (
	//go:embed starter/*.tmpl
	starterFolder embed.FS
	starterTexts  = template.Must(template.ParseFS(starterFolder, "starter/*.tmpl"))

	starterName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9]*(-[A-Za-z0-9]+)*$`)
)

// starter has the names in what krop init writes and prints.
type starter struct {
	Folder, Group          string
	Kind, Singular, Plural string
	// Krop is the command as the user has typed it.
	Krop string
}

// complete derives the kind's names from the folder's, and rejects names that give no valid blueprint.
func (s *starter) complete() error {
	if !starterName.MatchString(s.Folder) {
		return fmt.Errorf("%q is not a valid name: use letters, digits and hyphens, and begin with a letter, as in web-app", s.Folder)
	}
	if len(validation.IsDNS1123Subdomain(s.Group)) > 0 || !strings.Contains(s.Group, ".") {
		return fmt.Errorf("--group: %q is not a valid API group: use a domain name in lower case, such as example.org", s.Group)
	}
	for word := range strings.SplitSeq(s.Folder, "-") {
		s.Kind += strings.ToUpper(word[:1]) + word[1:]
	}
	if s.Kind == "List" { // client-go maps this kind of every group as cluster-scoped
		return errors.New("the kind List cannot be used, since kubectl reserves it: choose another name")
	}
	s.Singular, s.Plural = strings.ToLower(s.Kind), "unknown" // the compiler forms the plural
	if err := cmp.Or(checkIsText("kind", s.Kind), checkIsText("group", s.Group)); err != nil {
		return err
	}
	compiled, err := s.compile()
	if err != nil {
		return fmt.Errorf("the kind %s in the group %s cannot be used: %w", s.Kind, s.Group, err)
	}
	s.Plural = compiled.program.CRD.Spec.Names.Plural
	return checkIsText("plural", s.Plural)
}

// checkIsText rejects names such as Yes and 1.5, which everybody who uses the API would have to quote.
func checkIsText(what, name string) error {
	if read, err := yaml.YAMLToJSON([]byte(name)); err != nil || read[0] != '"' {
		return fmt.Errorf("the %s would be %s, which YAML does not read as a string: choose another name", what, name)
	}
	return nil
}

func (s starter) compile() (*blueprint, error) {
	files, err := s.files()
	if err != nil {
		return nil, err
	}
	in, err := readInputs([]string{"-"}, nil, strings.NewReader(files[0].Text+"---\n"+files[1].Text))
	if err != nil {
		return nil, err
	}
	for _, b := range in.blueprints { // the instance is one too if it has the kind of blueprints
		if len(b.errs) > 0 {
			return nil, b.errs[0]
		}
	}
	return in.blueprints[0], nil
}

// files are the blueprint, the instance and the cases.
func (s starter) files() (files [4]manifest.File, _ error) {
	for i, name := range []string{"blueprint.yaml", "instance.yaml", "tests/defaults.case.yaml", "tests/wrong-size.case.yaml"} {
		var text strings.Builder
		if err := starterTexts.ExecuteTemplate(&text, path.Base(name)+".tmpl", s); err != nil {
			return files, err
		}
		files[i] = manifest.File{Name: name, Text: text.String()}
	}
	return files, nil
}
