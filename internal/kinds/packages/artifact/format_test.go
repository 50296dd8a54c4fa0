package artifact

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func succeeds(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func object(kind, rest string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	if err := utilyaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, %s}", v1alpha1.GroupVersion, kind, rest), &object.Object); err != nil {
		panic(err)
	}
	return object
}

func function(name, address string) *unstructured.Unstructured {
	f := object("Function", "metadata: {name: "+name+"}")
	f.Object["spec"] = map[string]any{"address": address}
	return f
}

// built takes dependencies as "name range".
func built(name, version string, dependencies ...string) *Package {
	header := Header{Name: name, Version: version}
	for _, text := range dependencies {
		name, version, _ := strings.Cut(text, " ")
		header.DependsOn = append(header.DependsOn, Requirement{Name: name, Version: version})
	}
	return must(Build(header, []*unstructured.Unstructured{function(name, "example.org:9443")}))
}

func isOver(err error, bound *budget.Bound) bool {
	over, is := errors.AsType[*budget.Over](err)
	return is && over.Bound == bound
}

func TestTheSameContentGivesTheSameBytes(t *testing.T) {
	header := Header{Name: "shop", Version: "1.0.0", DependsOn: []Requirement{{Name: "b", Version: "^1"}, {Name: "a", Version: "^2"}}}
	objects := []*unstructured.Unstructured{
		object("Operation", "metadata: {name: backup}, spec: {big: 9007199254740993, text: \"a\\n---\\nb\"}"),
		object(blueprintKind, "metadata: {name: a-outer}, spec: {resources: [{template: {apiVersion: example.org/v1, kind: Inner}}]}"),
		object(blueprintKind, "metadata: {name: inner}, spec: {schema: {group: example.org, kind: Inner}}"),
		object("Function", "metadata: {name: render, labels: {a: b}}, spec: {}"),
	}
	first := must(Build(header, objects))
	var names []string
	for _, o := range first.Objects {
		names = append(names, o.GetName())
	}
	if !slices.Equal(names, []string{"render", "inner", "a-outer", "backup"}) || !reflect.DeepEqual(first.Objects[3], objects[0]) {
		t.Errorf("got %v, and %v", names, first.Objects[3])
	}
	objects[3] = object("Function", "metadata: {name: render, labels: {a: b}, uid: x, finalizers: [f], annotations: {kcp.io/cluster: c}}, spec: {}, status: {}")
	slices.Reverse(objects)
	slices.Reverse(header.DependsOn)
	if second := must(Build(header, objects)); second.Digest != first.Digest {
		t.Errorf("got %s and %s", first.Digest, second.Digest)
	}
}

// Packages are stored data: this one was written by the first version of the format.
func TestAnEarlierPackageOpens(t *testing.T) {
	graph, err := ReadLayout("testdata/layout")
	succeeds(t, err)
	if p, now := graph.Root(), built("shop", "1.0.0", "base ^1"); !reflect.DeepEqual(p.Header, now.Header) || !reflect.DeepEqual(p.Objects, now.Objects) {
		t.Errorf("got %+v", p)
	}
}

func TestHeadersNameWhatIsWrong(t *testing.T) {
	for spec, want := range map[string]string{
		`{version: 1.10}`:                                               "spec.version: Invalid value: must be a string",
		`{version: "1.2"}`:                                              "spec.version",
		`{version: 1.2.0+build}`:                                        "spec.version",
		`{version: 1.2.0, dependson: []}`:                               "spec.dependson: Forbidden",
		`{version: 1.2.0, dependsOn: {a: b}}`:                           "must be a list",
		`{version: 1.2.0, dependsOn: [a]}`:                              "spec.dependsOn[0]",
		`{version: 1.2.0, dependsOn: [{name: a}]}`:                      "spec.dependsOn[0].version: Required",
		`{version: 1.2.0, dependsOn: [{name: ../a, version: ^1}]}`:      "spec.dependsOn[0].name",
		`{version: 1.2.0, dependsOn: [{name: shop, version: ^1}]}`:      "itself",
		`{version: 1.2.0, dependsOn: [{name: a, version: latest}]}`:     "neither a range",
		`{version: 1.2.0, dependsOn: [{name: a, version: "sha256:1"}]}`: "64 hexadecimal",
	} {
		if _, errs := HeaderOf(object(HeaderKind, "metadata: {name: shop}, spec: "+spec)); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%s: got %v, want %s", spec, errs, want)
		}
	}
}

var headerLine = `{"apiVersion":"` + v1alpha1.GroupVersion.String() + `","kind":"PackageHeader","metadata":{"name":"shop"},"spec":{"version":"1.0.0"}}`

func readStream(stream string) (*Package, error) {
	manifest, layer, err := pack([]byte(stream))
	if err != nil {
		panic(err)
	}
	return Read(manifest, layer)
}

func TestWhatIsNoPackageIsRefused(t *testing.T) {
	line := strings.TrimSpace(string(must(function("f", "a:1").MarshalJSON())))
	for stream, want := range map[string]string{
		line:                             "doesn't begin with a header",
		headerLine + separator + "a: &b": "document 2 can't be read",
		headerLine + separator + `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"\u001b"}}`: `Secret "\x1b": a package holds only`,
		headerLine + separator + line + separator + line:                                            "twice",
	} {
		if _, err := readStream(stream); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	p := built("shop", "1.0.0")
	p.Layer[len(p.Layer)/2]++
	if _, err := Read(p.Manifest, p.Layer); !errors.Is(err, ErrDamaged) {
		t.Errorf("a changed byte: %v", err)
	}
}

func TestSizesAreBounded(t *testing.T) {
	noise := make([]byte, budget.PackageBytes.Default)
	_, _ = rand.Read(noise)
	for bound, rest := range map[*budget.Bound]string{
		budget.PackageBytes:         string(noise),
		budget.PackageUnpackedBytes: strings.Repeat(" ", budget.PackageUnpackedBytes.Default),
		budget.PackageObjects:       strings.Repeat(separator+"{}", budget.PackageObjects.Default+1),
	} {
		if _, err := readStream(headerLine + "\n" + rest); !isOver(err, bound) {
			t.Errorf("%s: %v", bound.Name, err)
		}
	}
	large := must(readStream(headerLine + "\n" + strings.Repeat(" ", budget.PackageUnpackedBytes.Default*9/10)))
	if err := (&Graph{Packages: slices.Repeat([]*Package{large}, 5)}).unpack(); !isOver(err, budget.PackageGraphBytes) {
		t.Errorf("a graph: %v", err)
	}
}

// FuzzRead packs its input, so that it gets past the digest. What is read must be built and read again as the same.
func FuzzRead(f *testing.F) {
	p := built("shop", "1.0.0", "base ^1")
	f.Add([]byte(headerLine), p.Manifest)
	f.Add(bytes.Join([][]byte{
		bytes.TrimSpace(must(p.Header.Object().MarshalJSON())),
		must(object(blueprintKind, "metadata: {name: a, labels: {a: b}}, spec: {schema: {kind: A}, resources: [{template: {kind: A}}]}").MarshalJSON()),
	}, []byte(separator)), []byte(`{"layers":[{"size":-1}]}`))
	f.Fuzz(func(t *testing.T, stream, manifest []byte) {
		if read, err := Read(manifest, p.Layer); err == nil && read.Name != p.Name {
			t.Errorf("the manifest has changed the content: %+v", read)
		}
		read, err := readStream(string(stream))
		if err != nil {
			if strings.ContainsAny(err.Error(), "\x1b\n") {
				t.Errorf("control characters in %q", err)
			}
			return
		}
		again, err := Build(read.Header, read.Objects)
		succeeds(t, err)
		if third := must(Build(again.Header, again.Objects)); third.Digest != again.Digest || len(again.Objects) != len(read.Objects) {
			t.Errorf("%+v became %+v", read, again)
		}
	})
}
