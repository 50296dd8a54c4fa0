package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

type values = map[string]any

func chartIn(dir string) string { return filepath.Join(dir, "charts", "krop") }

func TestPromisedChartValues(t *testing.T) {
	t.Parallel()
	before := copyOf(t, chartIn(sourcesOf(t, latest)))
	must(t, os.CopyFS(before+"/examples", os.DirFS("testdata/chart")))
	for _, gone := range []string{ // see removed
		"|^same-origin-unchecked$", `"endpointSlices": {"enum": ["", "auto", "apiexport", "krop", "kcp"]},`, `"requireAdoptionConsent": {"type": "boolean"},`,
	} {
		edit(t, before+"/values.schema.json", gone, "")
	}
	edit(t, before+"/values.yaml", "requireAdoptionConsent: false", "")
	wantNone(t, brokenValues(t, before, chartIn(checkout)))
}

func TestPromisedValuesOfTheAgentsChart(t *testing.T) {
	t.Parallel()
	before := copyOf(t, chartIn(sourcesOf(t, latest))+"-agent")
	must(t, os.CopyFS(before+"/examples", os.DirFS("testdata/agent")))
	wantNone(t, brokenValues(t, before, chartIn(checkout)+"-agent"))
}

func TestBrokenChartValuesAreNoticed(t *testing.T) {
	t.Parallel()
	before := chartIn(checkoutOf(t, baseline))
	after := copyOf(t, before)
	edit(t, after+"/templates/deployment.yaml", "$v.priorityClassName", "$v.priorityClass")
	edit(t, after+"/values.schema.json", `"NodePort", `, "")
	edit(t, after+"/templates/validate.yaml", "not $v.externalURL", "$v.podLabels")
	wantNoticed(t, brokenValues(t, before, after), "priorityClassName: has no effect", "service.type: allows fewer values", "podLabels: is rejected")
}

// brokenValues sets each value of a chart in one of its examples. What has changed the objects of that chart has to change those of
// the other one.
func brokenValues(t *testing.T, before, after string) []string {
	t.Helper()
	schema := schemaOf(t, before)
	broken := narrowed("values", schema, schemaOf(t, after))
	delete(schema.Properties, "global") // Helm sets it for subcharts
	was, is := examplesOf(t, before, before), examplesOf(t, after, before)
	for path, samples := range samplesOf(t, "", schema) {
		i := slices.IndexFunc(was, func(e example) bool { return e.follows(t, path, samples) == nil })
		if i < 0 {
			t.Fatalf("no example of the older chart shows an effect of %s", path)
		}
		if err := is[i].follows(t, path, samples); err != nil {
			broken = append(broken, "values."+err.Error())
		}
	}
	return broken
}

// schemaOf is the schema of a chart's values, with its definitions in place of references to them.
func schemaOf(t *testing.T, chart string) jsonSchema {
	t.Helper()
	root := decoded[jsonSchema](t, chart+"/values.schema.json")
	var resolve func(jsonSchema)
	resolve = func(schema jsonSchema) {
		for name, field := range schema.Properties {
			if field.Ref != nil {
				schema.Properties[name] = root.Definitions[strings.TrimPrefix(*field.Ref, "#/definitions/")]
			}
			resolve(field)
		}
	}
	resolve(root)
	return root
}

// example is a chart with a file of values.
type example struct {
	chart, file string
	objects     map[string]string
}

// examplesOf renders a chart with the examples of another one.
func examplesOf(t *testing.T, chart, other string) (examples []example) {
	t.Helper()
	files, err := filepath.Glob(other + "/examples/*.yaml")
	must(t, err)
	for _, file := range files {
		objects, err := render(chart, decoded[values](t, file))
		must(t, err)
		examples = append(examples, example{chart, file, objects})
	}
	return examples
}

// follows returns an error unless one of the samples of a value changes the objects.
func (e example) follows(t *testing.T, path string, samples []any) error {
	t.Helper()
	for _, sample := range samples {
		chosen := decoded[values](t, e.file)
		must(t, unstructured.SetNestedField(chosen, sample, strings.Split(path, ".")...))
		if objects, err := render(e.chart, chosen); err != nil {
			return fmt.Errorf("%s: is rejected: %w", path, err)
		} else if !maps.Equal(objects, e.objects) {
			return nil
		}
	}
	return fmt.Errorf("%s: has no effect", path)
}

func render(folder string, chosen values) (map[string]string, error) {
	chart, err := loader.Load(folder)
	if err != nil {
		return nil, err
	}
	const skipSchema = true // it is compared as a whole, and samples need not match its patterns
	all, err := util.ToRenderValuesWithSchemaValidation(chart, chosen, common.ReleaseOptions{Name: "krop", Namespace: "krop-system"}, nil, skipSchema)
	if err != nil {
		return nil, err
	}
	files, err := engine.Render(chart, all)
	delete(files, chart.Name()+"/templates/NOTES.txt")
	return files, err
}

// sampleText also passes where the chart wants an address.
const sampleText = "https://sample.example.org:1"

var valueSamples = map[string][]any{
	"string": {sampleText}, "integer": {int64(2)}, "boolean": {true, false}, "array": {[]any{sampleText}}, "object": {values{"sample": sampleText}},
}

// samplesOf are values to try for all leaves of a schema, by their paths.
func samplesOf(t *testing.T, prefix string, schema jsonSchema) map[string][]any {
	t.Helper()
	found := map[string][]any{}
	for name, field := range schema.Properties {
		switch path := prefix + name; {
		case len(field.Properties) > 0:
			maps.Copy(found, samplesOf(t, path+".", field))
		case len(field.Enum) > 0:
			for _, raw := range field.Enum {
				var choice string
				must(t, json.Unmarshal(raw.Raw, &choice))
				found[path] = append(found[path], choice)
			}
		case path == "kcp.release", path == "kcp.fullname": // they become a part of an address
			found[path] = []any{"sample"}
		case path == "env", path == "topologySpreadConstraints": // templates look into their items
			found[path] = []any{[]any{values{"name": "sample"}}}
		case len(field.AnyOf) > 0:
			found[path] = valueSamples[field.AnyOf[0].Type]
		default:
			found[path] = valueSamples[field.Type]
		}
	}
	return found
}
