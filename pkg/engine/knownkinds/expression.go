package knownkinds

import (
	"encoding/json"
	"fmt"
	"sync"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/ext"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Expression is CEL over an object's kind, metadata, spec and status. It has no cost limit, so it must not nest loops. The zero value
// never holds. Safe for concurrent use.
type Expression struct {
	Source  string
	program cel.Program
}

var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(cel.OptionalTypes(), ext.Strings(), cel.Variable("kind", cel.StringType),
		cel.Variable("metadata", cel.DynType), cel.Variable("spec", cel.DynType), cel.Variable("status", cel.DynType))
})

// UnmarshalJSON compiles a string.
func (e *Expression) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, &e.Source); err != nil {
		return err
	}
	env, err := environment()
	if err != nil {
		return err
	}
	checked, issues := env.Compile(e.Source)
	if err := issues.Err(); err != nil {
		return fmt.Errorf("compile %q: %w", e.Source, err)
	}
	e.program, err = env.Program(checked)
	return err
}

// Holds is false if the result depends on a field that is missing or has another type.
func (e Expression) Holds(object *unstructured.Unstructured) bool {
	if e.program == nil {
		return false
	}
	value, _, err := e.program.Eval(object.Object)
	return err == nil && value == types.True
}

// Text is empty if the result is no string, or depends on a field that is missing.
func (e Expression) Text(object *unstructured.Unstructured) string {
	if e.program == nil {
		return ""
	}
	value, _, _ := e.program.Eval(object.Object)
	text, _ := value.(types.String)
	return string(text)
}
