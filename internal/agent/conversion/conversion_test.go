package conversion

import (
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/presentation"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

const disks = `
group: example.org
kind: Disk
apiVersion: v3
spec: {storage: {size: integer, class: string}, zone: string, tier: string, copies: integer | default=1}
previousVersions:
- apiVersion: v2
  spec: {storage: {size: integer}}
- apiVersion: v1
  spec: {size: string, tier: string | default="small"}
  conversion:
    toCurrent: {storage: {size: "${int(schema.spec.size)}"}}
    fromCurrent: {size: "${string(schema.spec.storage.size)}"}
`

type fixture struct {
	*testing.T
	*Converter
}

func newFixture(t *testing.T) fixture {
	f, blueprint := fixture{T: t}, &krop.ResourceGraphDefinition{}
	f.must(yaml.Unmarshal([]byte(disks), &blueprint.Spec.Schema))
	program, errs := kro.Compile(blueprint, krop.ExportKey{}, nil, kro.Limits{})
	f.must(errs.ToAggregate())
	crd, err := presentation.Embed(program.CRD, program.Schema)
	f.must(err)
	f.Converter, err = New(crd)
	f.must(err)
	return f
}

func (f fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) disk(version, spec string) *unstructured.Unstructured {
	disk := &unstructured.Unstructured{}
	f.must(yaml.Unmarshal([]byte("{apiVersion: example.org/"+version+", kind: Disk, metadata: {name: a}, spec: {"+spec+"}}"), disk))
	return disk
}

func (f fixture) in(version string, disk *unstructured.Unstructured) *unstructured.Unstructured {
	converted, err := f.Convert(disk, version)
	f.must(err)
	return converted
}

func (f fixture) same(got, want *unstructured.Unstructured) {
	f.Helper()
	if !reflect.DeepEqual(got, want) {
		f.Errorf("got %v, want %v", got, want)
	}
}

func TestAWriteInAnEarlierVersionKeepsNewerFields(t *testing.T) {
	f := newFixture(t)
	stored := f.disk("v3", "storage: {size: 5, class: fast}, zone: a, copies: 3")
	f.same(f.in("v3", f.in("v2", f.in("v1", stored))), stored)
	edited := f.defaulted(f.in("v1", stored))
	specOf(edited)["size"] = "7"
	f.same(f.in("v3", edited), f.disk("v3", "storage: {size: 7, class: fast}, zone: a, copies: 3"))
}

func TestAValueThatCanNotBeConvertedIsMarkedAndKept(t *testing.T) {
	f := newFixture(t)
	written := f.disk("v1", "size: large")
	stored := f.in("v3", written)
	if stored.GetAnnotations()[api.AnnotationUnconverted] == "" || f.CheckWrite(written, nil) == nil {
		t.Errorf("the failure goes unnoticed: %v", stored)
	}
	read := f.in("v1", stored)
	if specOf(read)["size"] != "large" {
		t.Errorf("the value is lost: %v", read)
	}
	specOf(read)["size"] = "7"
	f.same(f.in("v3", read), f.disk("v3", "storage: {size: 7}"))
}

func TestAReplacementMayOnlyDropDefaults(t *testing.T) {
	f := newFixture(t)
	f.must(f.CheckWrite(f.disk("v2", ""), f.in("v2", f.disk("v3", "copies: 1"))))
	if f.CheckWrite(f.disk("v2", ""), f.in("v2", f.disk("v3", "copies: 3"))) == nil {
		t.Error("the replacement resets a field that its writer can't see")
	}
}

func TestFieldsThatFitNoAnnotationOnlyPreventWrites(t *testing.T) {
	f := newFixture(t)
	read := f.in("v1", f.disk("v3", "zone: "+strings.Repeat("a", validation.TotalAnnotationSizeLimitB)))
	f.must(validation.ValidateAnnotationsSize(read.GetAnnotations()))
	if f.CheckWrite(read, read) == nil {
		t.Error("the write loses the field")
	}
}

func TestBadInputIsAnError(t *testing.T) {
	f := newFixture(t)
	if _, err := f.Convert(f.disk("v9", ""), "v3"); err == nil {
		t.Error("an unknown version is converted")
	}
	if Check(nil) == nil {
		t.Error("conversions without a source pass")
	}
}
