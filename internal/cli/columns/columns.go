// Package columns prints and sorts objects by JSONPaths, as kubectl get does with custom-columns and --sort-by. kubectl's own code for
// that is in the package of its command, which would bring most of kubectl into krop.
package columns

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/util/jsonpath"

	"go.opendefense.cloud/krop/pkg/message/quote"
)

// None stands for a value that an object lacks.
const None = "<none>"

// Column is a column of a table.
type Column struct {
	Header string
	// Cell may return an empty text.
	Cell func(*unstructured.Unstructured) string
}

// Parse reads HEADER:JSONPATH pairs, separated by commas.
func Parse(spec string) (all []Column, _ error) {
	for each := range strings.SplitSeq(spec, ",") {
		header, expression, isPair := strings.Cut(each, ":")
		if !isPair {
			return nil, fmt.Errorf("%q is no column: write HEADER:JSONPATH, such as IMAGE:.spec.image", each)
		}
		path, err := ParsePath(expression)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", header, err)
		}
		all = append(all, Column{Header: header, Cell: path.Text})
	}
	return all, nil
}

// Print writes one row for each object.
func Print(out io.Writer, all []Column, objects []unstructured.Unstructured, withHeaders bool) error {
	var headers []string
	if withHeaders {
		for _, column := range all {
			headers = append(headers, column.Header)
		}
	}
	rows := make([][]string, len(objects))
	for i := range objects {
		for _, column := range all {
			rows[i] = append(rows[i], column.Cell(&objects[i]))
		}
	}
	return PrintRows(out, headers, rows)
}

// PrintRows writes a table. headers may be empty. Cells can have consumers' texts, so none can begin another cell or row.
func PrintRows(out io.Writer, headers []string, rows [][]string) error {
	if len(headers) > 0 {
		rows = slices.Concat([][]string{headers}, rows)
	}
	table := printers.GetNewTabWriter(out)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = cmp.Or(quote.Printable(cell), None)
		}
		_, _ = fmt.Fprintln(table, strings.Join(cells, "\t")) // Flush returns the error
	}
	return table.Flush()
}

// Path finds fields in objects. Not safe for concurrent use.
type Path struct{ parsed *jsonpath.JSONPath }

// ParsePath takes a JSONPath with or without its braces and its first dot.
func ParsePath(expression string) (Path, error) {
	bare := strings.TrimPrefix(strings.TrimSuffix(strings.TrimPrefix(expression, "{"), "}"), ".")
	if bare == "" {
		return Path{}, fmt.Errorf("%q names no field", expression)
	}
	parsed := jsonpath.New(expression).AllowMissingKeys(true)
	return Path{parsed}, parsed.Parse("{." + bare + "}")
}

// values is empty if the object has another shape than the path expects, as one of another kind may.
func (p Path) values(object *unstructured.Unstructured) (values []any) {
	results, _ := p.parsed.FindResults(object.Object)
	for _, result := range slices.Concat(results...) {
		if value := result.Interface(); value != nil {
			values = append(values, value)
		}
	}
	return values
}

// Text has the values, separated by commas.
func (p Path) Text(object *unstructured.Unstructured) string {
	var texts []string
	for _, value := range p.values(object) {
		texts = append(texts, fmt.Sprint(value))
	}
	return strings.Join(texts, ",")
}

// Sort puts the objects without a value first, then numbers, and then texts. Equal ones keep their order.
func (p Path) Sort(objects []unstructured.Unstructured) {
	slices.SortStableFunc(objects, func(a, b unstructured.Unstructured) int {
		first, second := p.keyOf(&a), p.keyOf(&b)
		return cmp.Or(cmp.Compare(first.class, second.class), cmp.Compare(first.number, second.number), cmp.Compare(first.text, second.text))
	})
}

type sortKey struct {
	class  valueClass
	number float64
	text   string
}

type valueClass int

const (
	noValue valueClass = iota
	numberValue
	textValue
)

func (p Path) keyOf(object *unstructured.Unstructured) sortKey {
	values := p.values(object)
	if len(values) == 0 {
		return sortKey{class: noValue}
	}
	switch value := values[0].(type) {
	case int64:
		return sortKey{class: numberValue, number: float64(value)}
	case float64:
		return sortKey{class: numberValue, number: value}
	default:
		return sortKey{class: textValue, text: fmt.Sprint(value)}
	}
}
