package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/migrate/crdimport"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// crdOptions are the flags of krop import for a CustomResourceDefinition.
type crdOptions struct {
	crdimport.Options
	folder string
	flags  *pflag.FlagSet
}

func (o *crdOptions) addTo(flags *pflag.FlagSet) {
	o.flags = pflag.NewFlagSet("crd", pflag.ContinueOnError)
	o.flags.StringVar(&o.CRD, "crd", "", "The name or kind of the CRD to convert, if the files have several.")
	o.flags.StringVar(&o.API, "api", "", "GROUP/VERSION/KIND under which the CRD is published. The default is the CRD's, or the PublishedResource's projection.")
	o.flags.StringArrayVar(&o.Fields, "fields", nil, "Paths below the CRD's spec that consumers can set, such as instances,storage.size. The default is all. "+
		"A field about namespaces, such as targetNamespace, is left out unless it is named here or required.")
	o.flags.StringArrayVar(&o.Status, "status", nil, "Paths below the CRD's status that consumers see, such as phase,conditions. The default is all.")
	o.flags.StringArrayVar(&o.Set, "set", nil, "PATH=VALUE of a field below the CRD's spec that consumers cannot change. The value is YAML, unless the field is a string.")
	o.flags.StringArrayVar(&o.Secrets, "secret", nil, "A Secret of the CRD's operator that is copied to the consumer, such as {metadata.name}-app or {spec.secretName}. "+
		"For a ConfigMap, put configmap/ in front.")
	o.flags.StringArrayVar(&o.ConsumerSecrets, "consumer-secret", nil, "A Secret of the consumer that is copied to the CRD's operator, such as {spec.ca.secretName}. "+
		"For a ConfigMap, put configmap/ in front.")
	o.flags.StringArrayVar(&o.Labels, "label", nil, "KEY of a label that consumers can pass to the host, or KEY=VALUE of one that they cannot change.")
	o.flags.StringArrayVar(&o.Annotations, "annotation", nil, "KEY of an annotation that consumers can pass to the host, or KEY=VALUE of one that they cannot change.")
	o.flags.StringVar(&o.folder, "output-dir", "", "For a CRD, create this folder with the blueprint, an instance, a role for the host and a test case.")
	flags.AddFlagSet(o.flags)
}

// givenFlag returns the name of one that is set.
func (o crdOptions) givenFlag() (name string) {
	o.flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			name = flag.Name
		}
	})
	return name
}

// splitPaths splits at commas. pflag's own lists are CSV, which rejects the quotes in labels["example.org/team"].
func splitPaths(values []string) []string {
	if values == nil {
		return nil
	}
	return strings.Fields(strings.ReplaceAll(strings.Join(values, ","), ",", " "))
}

func (o importOptions) fromCRD(in *inputs, stdin io.Reader, out, stderr io.Writer) error {
	switch {
	case o.composites, o.hasIsolateFlag, len(o.produces)+len(o.functions) > 0:
		return errors.New("--composites, --function, --isolate and --produces are for Compositions, and the files have none")
	case v1alpha1.Target(o.target) == v1alpha1.TargetConsumer:
		return errors.New("--target: the objects of a CRD go to the host, where its operator runs")
	}
	if name := emptyFile(o.files, in.documents); name != "" {
		return fmt.Errorf("%s is not used, since it is empty: if it should have a PublishedResource, save that again. Otherwise, leave the file out", name)
	}
	examples, warnings, err := readAll(o.examples, stdin)
	if err != nil {
		return err
	}
	warnOf(stderr, warnings...)
	o.crd.Fields, o.crd.Status = splitPaths(o.crd.Fields), splitPaths(o.crd.Status)
	if o.crd.API == "" { // otherwise, an example may have the published version
		o.crd.Examples = objectsOf(examples)
	}
	offer, err := crdimport.New(objectsOf(in.documents), o.crd.Options)
	if err != nil {
		return err
	}
	if len(o.examples) > 0 && !slices.ContainsFunc(objectsOf(examples), offer.IsExample) {
		return errors.New("--example: no object has the kind and version that are imported")
	}
	documents := slices.Concat(examples, in.documents)
	instance, err := offer.Instance(objectsOf(documents))
	if err != nil {
		return err
	}
	problems, err := o.crd.check(in, offer, instance)
	if err != nil {
		return err
	}
	warnOf(stderr, unusedFiles(o.files, in.documents, offer)...)
	report(stderr, slices.Concat(in.ignored(), notesIn(documents, offer.Notes), problems))
	if err := o.crd.write(offer, instance, out); err != nil {
		return err
	}
	return errorsIn(problems)
}

// emptyFile returns a named file without objects, as a failed kubectl get leaves one. The blueprint would lack the Secrets that it was
// meant to name.
func emptyFile(names []string, documents []*document) string {
	for _, name := range names {
		if name == "-" {
			name = "stdin"
		} else if info, err := os.Stat(name); err != nil || info.IsDir() {
			continue
		}
		if !slices.ContainsFunc(documents, func(d *document) bool { return filepath.Clean(d.File) == filepath.Clean(name) }) {
			return name
		}
	}
	return ""
}

// unusedFiles warns of the files that are named, and have nothing for the offer. A folder may have all of an operator.
func unusedFiles(names []string, documents []*document, offer *crdimport.Offer) (warnings []string) {
	for _, name := range names {
		isUsed := func(d *document) bool {
			return filepath.Clean(d.File) == filepath.Clean(name) && offer.Mentions(d.Object)
		}
		if info, err := os.Stat(name); err == nil && !info.IsDir() && !slices.ContainsFunc(documents, isUsed) {
			warnings = append(warnings, name+" is not used: it has no CustomResourceDefinition, PublishedResource or example")
		}
	}
	return warnings
}

func notesIn(documents []*document, notes []crdimport.Note) (warnings []problem) {
	objects := objectsOf(documents)
	for _, note := range notes {
		warnings = append(warnings, documents[slices.Index(objects, note.Object)].warning(note.Field, note.Message))
	}
	return warnings
}

// check compiles the blueprint, and validates the instance if that is written.
func (o crdOptions) check(in *inputs, offer *crdimport.Offer, instance *unstructured.Unstructured) ([]problem, error) {
	text, err := offer.Blueprint()
	if err != nil {
		return nil, err
	}
	name := outputFile
	if o.folder != "" {
		name = filepath.Join(o.folder, crdimport.BlueprintFile)
	}
	documents, err := readStream(name, []byte(text))
	if err != nil {
		return nil, err
	}
	b := &blueprint{document: documents[0]}
	b.compile(in.kinds)
	problems := (&inputs{blueprints: []*blueprint{b}}).problemsOf(b)
	for i := range problems {
		if problems[i].Field == "spec.schema.from" && !problems[i].Warning { // it exceeds a limit
			problems[i].Message = strings.TrimSuffix(problems[i].Message, ".") + ". Choose fewer fields by --fields and --status"
		}
	}
	if b.program == nil || o.folder == "" {
		return problems, nil
	}
	if _, errs := b.prepare(instance); len(errs) > 0 {
		problems = append(problems, problem{
			File: filepath.Join(o.folder, crdimport.InstanceFile), Line: 1, Warning: true,
			Message: fmt.Sprintf("correct this instance, or give one by --example: %v", errs.ToAggregate()),
		})
	}
	return problems, nil
}

func (o crdOptions) write(offer *crdimport.Offer, instance *unstructured.Unstructured, out io.Writer) error {
	if o.folder == "" {
		text, err := offer.Blueprint()
		if err == nil {
			_, err = io.WriteString(out, text)
		}
		return err
	}
	files, err := offer.Files(instance)
	if err != nil {
		return err
	}
	if err := createFolder(o.folder, files); err != nil {
		return err
	}
	for _, file := range files {
		fmt.Fprintln(out, filepath.Join(o.folder, file.Name))
	}
	return nil
}
