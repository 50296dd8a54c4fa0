package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// testedBlueprint is a valid blueprint, with what all its cases need.
type testedBlueprint struct {
	*blueprint
	typed   *v1alpha1.ResourceGraphDefinition
	schemas map[v1alpha1.NodeID]*spec.Schema
}

// testedBlueprints compiles each blueprint once: that takes far longer than a case.
type testedBlueprints map[string]func() (*testedBlueprint, error)

// get returns the blueprint of a kind in a file or folder.
func (t testedBlueprints) get(path string, schemas []string, of schema.GroupKind) (*testedBlueprint, error) {
	key := fmt.Sprintf("%q %q %s", path, schemas, of)
	if t[key] == nil {
		t[key] = sync.OnceValues(func() (*testedBlueprint, error) { return readTested(path, schemas, of) })
	}
	return t[key]()
}

func readTested(path string, schemas []string, of schema.GroupKind) (*testedBlueprint, error) {
	in, err := readInputs([]string{path}, schemas, strings.NewReader(""))
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(slices.Clone(in.blueprints), func(b *blueprint) bool { return b.isSchema || b.defines() != of })
	if len(found) != 1 {
		return nil, fmt.Errorf("%s has %d blueprints for the instance's kind %s, expected one", path, len(found), of)
	}
	b := &testedBlueprint{blueprint: found[0], schemas: map[v1alpha1.NodeID]*spec.Schema{}}
	if len(b.errs) > 0 {
		return nil, errors.New(errorLines(b.problems(b.errs), problem.String))
	}
	b.typed, _ = decodeBlueprint(b.Object) // it has compiled
	for _, node := range b.program.Nodes {
		resolved, err := in.kinds.Resolve(node.Target, node.GVK)
		if err != nil {
			return nil, err
		}
		b.schemas[node.ID] = resolved.Schema
	}
	return b, nil
}

// errorLines leaves out warnings.
func errorLines(problems []problem, format func(problem) string) string {
	var lines []string
	for _, p := range problems {
		if !p.Warning {
			lines = append(lines, format(p))
		}
	}
	return strings.Join(lines, "\n")
}
