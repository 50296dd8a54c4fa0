package cli

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/internal/cli/columns"
	"go.opendefense.cloud/krop/pkg/deletion/orphantext"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

const (
	wideFormat   = "wide"
	customFormat = "custom-columns"
)

// fleetOutput has the output flags of kubectl get.
type fleetOutput struct {
	formats               *genericclioptions.PrintFlags
	noHeaders, showLabels bool
	labelColumns          []string
	sortBy                string

	// complete sets the rest. Without printer and custom, the output is krop's own tables.
	printer printers.ResourcePrinter
	custom  []columns.Column
	order   *columns.Path
}

func newFleetOutput() *fleetOutput { return &fleetOutput{formats: genericclioptions.NewPrintFlags("")} }

func (o *fleetOutput) addFlags(flags *pflag.FlagSet) {
	flags.StringVarP(o.formats.OutputFormat, "output", "o", "",
		"Output format, as in kubectl get: wide, json, yaml, name, custom-columns=..., jsonpath=... or go-template=...; a table if empty.")
	flags.BoolVar(&o.formats.JSONYamlPrintFlags.ShowManagedFields, "show-managed-fields", false, "Keep managedFields in JSON and YAML.")
	flags.BoolVar(&o.noHeaders, "no-headers", false, "Print tables without their headers.")
	flags.BoolVar(&o.showLabels, "show-labels", false, "Add a column with all labels of an instance.")
	flags.StringSliceVarP(&o.labelColumns, "label-columns", "L", nil, "Add a column for each of these labels.")
	flags.StringVar(&o.sortBy, "sort-by", "", "Sort the instances by a JSONPath, such as .spec.image, and not by workspace.")
}

// complete rejects mistyped flags before anything is read.
func (o *fleetOutput) complete() (err error) {
	if o.sortBy != "" {
		order, err := columns.ParsePath(o.sortBy)
		if err != nil {
			return fmt.Errorf("--sort-by: %w", err)
		}
		o.order = &order
	}
	switch format, spec, _ := strings.Cut(*o.formats.OutputFormat, "="); {
	case *o.formats.OutputFormat == "", *o.formats.OutputFormat == wideFormat:
	case format == customFormat:
		o.custom, err = columns.Parse(spec)
	default:
		o.printer, err = o.formats.ToPrinter()
	}
	if genericclioptions.IsNoCompatiblePrinterError(err) {
		return fmt.Errorf("--output: %q is not a format; use one of %v", *o.formats.OutputFormat, append(o.formats.AllowedFormats(), customFormat, wideFormat))
	}
	if err != nil {
		return fmt.Errorf("--output: %w", err)
	}
	return nil
}

func (o *fleetOutput) print(to streams, found fleet) error {
	if o.order != nil {
		o.order.Sort(found.instances)
	}
	list := &unstructured.UnstructuredList{Items: slices.Clone(found.instances)}
	list.SetAPIVersion("v1")
	list.SetKind("List")
	for _, record := range found.kept {
		list.Items = append(list.Items, record.object)
	}
	switch {
	case o.printer != nil:
		return o.printer.PrintObj(list, to.out)
	case o.custom != nil:
		return columns.Print(to.out, o.custom, list.Items, !o.noHeaders)
	case found.isEmpty():
		_, err := fmt.Fprintln(to.stderr, "No instances found.")
		return err
	default:
		return o.printTables(to.out, found)
	}
}

func (o *fleetOutput) printTables(out io.Writer, found fleet) error {
	if len(found.instances) > 0 {
		err := columns.Print(out, o.instanceColumns(), found.instances, !o.noHeaders)
		if err != nil || len(found.kept) == 0 {
			return err
		}
		fmt.Fprintln(out)
	}
	return o.printKept(out, found.kept)
}

func (o *fleetOutput) isWide() bool { return *o.formats.OutputFormat == wideFormat }

func (o *fleetOutput) instanceColumns() []columns.Column {
	type object = *unstructured.Unstructured
	all := []columns.Column{
		{Header: "WORKSPACE", Cell: consumerPathOf},
		{Header: "NAMESPACE", Cell: object.GetNamespace},
		{Header: "NAME", Cell: kindAndName},
		{Header: "STATE", Cell: stateCell},
		{Header: "REVISION", Cell: func(o object) string { return strconv.FormatInt(engine.RevisionOf(o), 10) }},
		{Header: "AGE", Cell: func(o object) string { return ageCell(o.GetCreationTimestamp().Time) }},
	}
	if o.isWide() {
		all = append(all,
			columns.Column{Header: "VERSION", Cell: writtenVersion},
			columns.Column{Header: "HOST", Cell: engine.HostOf},
			columns.Column{Header: "ID", Cell: func(o object) string { return logicalcluster.From(o).String() }},
		)
	}
	for _, key := range o.labelColumns {
		all = append(all, columns.Column{Header: strings.ToUpper(path.Base(key)), Cell: func(o object) string { return o.GetLabels()[key] }})
	}
	if o.showLabels {
		all = append(all, columns.Column{Header: "LABELS", Cell: func(o object) string { return labels.Set(o.GetLabels()).String() }})
	}
	return all
}

// stateCell marks an orphan, whose state alone would not say that its consumer has left.
func stateCell(instance *unstructured.Unstructured) string {
	if engine.IsOrphaned(instance) {
		return "ORPHANED"
	}
	return string(readiness.StateOf(instance))
}

func ageCell(since time.Time) string { return duration.HumanDuration(max(0, time.Since(since))) }

func (o *fleetOutput) printKept(out io.Writer, kept []keptRecord) error {
	headers := []string{"WORKSPACE", "BLUEPRINT", "INSTANCE", "PLANE", "KEPT", "RECORD", "AGE"}
	if o.isWide() {
		headers = append(headers, "ID")
	}
	rows := make([][]string, len(kept))
	for i, record := range kept {
		rows[i] = append(record.cells(), ageCell(record.spec.Since.Time), record.spec.Instance.Cluster)[:len(headers)]
	}
	if o.noHeaders {
		headers = nil
	}
	return columns.PrintRows(out, headers, rows)
}

// cells are those up to the record's name.
func (r keptRecord) cells() []string {
	instance := path.Join(r.spec.Instance.Namespace, r.spec.Instance.Name)
	return slices.Concat([]string{consumerPathOf(&r.object), r.spec.Blueprint, instance}, orphantext.ObjectCells(r.spec), []string{kindAndName(&r.object)})
}
