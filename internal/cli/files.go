package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/engine"
)

// document is one object of a file.
type document struct {
	*manifest.Document
	// isSchema says that it was given by --schemas.
	isSchema bool
	// fromKro says that it was written as a blueprint of kro. Its object is krop's.
	fromKro bool
	// leftOut are its parts that krop's lacks.
	leftOut []engine.Warning
}

// inputs are the files of a command that needs no server.
type inputs struct {
	// documents are those of --filename, and schemas those of --schemas.
	documents, schemas []*document
	// blueprints are those of both.
	blueprints []*blueprint
	kinds      *builtin.Set
	// given is nil until givenTo needs it.
	given *givenObjects
	// warnings are those of the reader. They go to standard error, whatever the format of the output is.
	warnings []string
}

// readInputs reads the files and compiles their blueprints.
func readInputs(files, schemas []string, stdin io.Reader) (in *inputs, err error) {
	in = &inputs{}
	if in.documents, in.warnings, err = readAll(files, stdin); err != nil {
		return nil, err
	}
	var ofSchemas []string
	if in.schemas, ofSchemas, err = readAll(schemas, stdin); err != nil {
		return nil, err
	}
	in.warnings = append(in.warnings, ofSchemas...)
	in.schemas = slices.DeleteFunc(in.schemas, func(schema *document) bool {
		return slices.ContainsFunc(in.documents, func(d *document) bool { return d.File == schema.File })
	})
	for _, d := range in.schemas {
		d.isSchema = true
	}
	return in, in.compile()
}

func (in *inputs) compile() (err error) {
	if in.kinds, err = builtin.New(); err == nil {
		in.blueprints, err = compileAll(slices.Concat(in.documents, in.schemas), in.kinds)
	}
	return err
}

func readAll(names []string, stdin io.Reader) (_ []*document, warnings []string, _ error) {
	read, warnings, err := manifest.Read(names, stdin)
	documents := make([]*document, 0, len(read))
	for _, d := range read {
		documents = append(documents, translated(d))
	}
	return documents, warnings, err
}

// blueprintIn is nil if the document is no blueprint.
func (in *inputs) blueprintIn(d *document) *blueprint {
	if i := slices.IndexFunc(in.blueprints, func(b *blueprint) bool { return b.document == d }); i >= 0 {
		return in.blueprints[i]
	}
	return nil
}

// ignored warns of what has no effect, or may be too large for a server, whatever the command.
func (in *inputs) ignored() (warnings []problem) {
	for _, d := range in.documents {
		for _, key := range d.RepeatedKeys() {
			warning := d.warning("", fmt.Sprintf("the key %q is repeated: only its last value counts", key.Name))
			warning.Line = key.Line
			warnings = append(warnings, warning)
		}
		warnings = append(warnings, in.overDefaultLimits(d)...)
	}
	for _, d := range in.schemas {
		if b := in.blueprintIn(d); b != nil && b.program == nil {
			warnings = append(warnings, d.warning("", fmt.Sprintf("%s is not used, since it is not valid: %v", d.title(), b.errs[0])))
		} else if b == nil && !d.definesKind() {
			warnings = append(warnings, d.warning("", fmt.Sprintf("%s is not used: it defines no kind", d.title())))
		}
	}
	return warnings
}

func (d *document) definesKind() bool { return builtin.IsDefinition(d.Object) }

func (d *document) name() string { return cmp.Or(d.Object.GetName(), d.Object.GetGenerateName()) }

func (d *document) title() string { return fmt.Sprintf("%s %q", d.Object.GetKind(), d.name()) }

// problem is one thing that is wrong with a document. It is an entry of krop validate -o json.
type problem struct {
	File string `json:"file"`
	Line int    `json:"line"`
	// Blueprint is the name of a blueprint, and Object the kind and name of anything else.
	Blueprint string `json:"blueprint"`
	Object    string `json:"object,omitempty"`
	Field     string `json:"field,omitempty"`
	Message   string `json:"message"`
	// Warning says that this doesn't make the document invalid.
	Warning bool `json:"warning,omitempty"`
}

func (d *document) problem(at, message string) problem {
	if at == noField {
		at = ""
	}
	found := problem{File: d.File, Line: d.Line(at), Field: at, Message: message}
	if isBlueprint(d.Object) {
		found.Blueprint = d.name()
	} else {
		found.Object = d.Object.GetKind() + "/" + d.name()
	}
	return found
}

func (d *document) warning(at, message string) problem {
	found := d.problem(at, message)
	found.Warning = true
	return found
}

func (d *document) problems(errs field.ErrorList) (all []problem) {
	for _, err := range errs {
		all = append(all, d.problem(err.Field, err.ErrorBody()))
	}
	return all
}

func (p problem) text() string {
	if p.Field == "" {
		return p.Message
	}
	return p.Field + ": " + p.Message
}

// String is the problem as compilers print theirs.
func (p problem) String() string {
	if p.Warning {
		return fmt.Sprintf("%s:%d: warning: %s", p.File, p.Line, p.text())
	}
	return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.text())
}

// report prints problems beside a command's output.
func report(stderr io.Writer, problems []problem) {
	for _, p := range problems {
		_, _ = fmt.Fprintln(stderr, p)
	}
}
