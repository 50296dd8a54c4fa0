package footprint

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// repeated joins copies of a text, in which # is the number of the copy.
func repeated(count int, text string) string {
	all := make([]string, count)
	for i := range all {
		all[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i))
	}
	return strings.Join(all, ",")
}

const uid, stamp = `"0b9e1c0e-6a0c-4a52-9d0b-3f4b1d6f7a10"`, `"2026-01-01T00:00:00Z"`

// ordinary are the fields of an instance with five children that kubectl has applied.
var ordinary = `"metadata":{"name":"shop-1234","namespace":"default","generation":1,"uid":` + uid + `,"creationTimestamp":` + stamp +
	`,"finalizers":["krop.opendefense.cloud/children"],"annotations":{"kcp.io/cluster":"2x8kq0v1c7m3n5ab",` +
	`"kubectl.kubernetes.io/last-applied-configuration":"` + strings.Repeat("x", 300) + `"},"managedFields":[` +
	repeated(2, `{"apiVersion":"example.org/v1","fieldsType":"FieldsV1","manager":"kubectl-client-side-apply","operation":"Update","time":`+stamp+
		`,"fieldsV1":{"f:metadata":{"f:annotations":{".":{}}},"f:spec":{`+repeated(5, `"f:field#":{}`)+`}}}`) +
	`]},"spec":{` + repeated(5, `"field#":"some value"`) + `},"status":{"state":"ACTIVE","observedGeneration":1,"conditions":[` +
	repeated(5, `{"type":"ResourcesReady","status":"True","reason":"AllResourcesReady","message":"all 5 children are ready","observedGeneration":1,"lastTransitionTime":`+stamp+`}`) +
	`],"composition":{"graphRevision":1,"namespaceUID":` + uid + `,"resources":[` +
	repeated(5, `{"id":"config#","target":"consumer","apiVersion":"v1","kind":"ConfigMap","resource":"configmaps","namespace":"default",`+
		`"name":"shop-1234-config#","state":"Ready","holdsData":"false","wave":1,"dependsOn":["config0"],"uid":`+uid+`}`) + `]}}`

func objectWith(fields string) []byte {
	return []byte(`{"apiVersion":"example.org/v1","kind":"Store",` + fields + `}`)
}

func TestTheEstimateCoversTheRealHeap(t *testing.T) {
	list := func(count int, element string) string { return `"spec":[` + repeated(count, element) + `]` }
	for name, fields := range map[string]string{
		"ordinary":      ordinary,
		"small maps":    list(9900, `{"a":"b"}`),
		"nested maps":   list(200, strings.Repeat(`{"a":`, 90)+`{}`+strings.Repeat(`}`, 90)),
		"empty maps":    list(9900, `{}`),
		"grown maps":    list(500, `{`+repeated(15, `"key#":true`)+`}`),
		"a wide map":    `"spec":{` + repeated(19000, `"key#":"value#"`) + `}`,
		"nested lists":  list(200, strings.Repeat(`[`, 90)+strings.Repeat(`]`, 90)),
		"numbers":       list(19000, `1000#`),
		"a long string": list(1, `"`+strings.Repeat("x", 700_000)+`"`),
		"long strings":  list(20, `"`+strings.Repeat("x", 32<<10+1)+`"`),
		"managedFields": `"metadata":{"managedFields":[{"fieldsV1":{` + repeated(3000, `"k:{\"name\":\"#\"}":{".":{},"f:name":{}}`) + `}}]}`,
	} {
		text := objectWith(fields)
		estimated, measured := estimate(text), decodedSize(t, text)
		t.Logf("%s: %d bytes of JSON take %d, estimated %d", name, len(text), measured, estimated)
		if ratio := float64(estimated) / float64(measured); ratio < 0.9 || ratio > 1.8 {
			t.Errorf("%s: the estimate is %.2f times the heap", name, ratio)
		}
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties pools
	return new(processHeap).live()
}

// decodedSize decodes so many copies that other changes of the heap don't matter.
func decodedSize(t *testing.T, text []byte) int64 {
	t.Helper()
	copies := make([]unstructured.Unstructured, (16<<20)/estimate(text))
	for i := range copies {
		if err := copies[i].UnmarshalJSON(text); err != nil {
			t.Fatal(err)
		}
	}
	with := liveHeap()
	clear(copies)
	without := liveHeap()
	runtime.KeepAlive(copies)
	return (with - without) / int64(len(copies))
}

func TestTenThousandInstancesFitTheChartsDefault(t *testing.T) {
	if fit := newBudget(Config{}, &Heap{}).config.PerWorkspace / estimate(objectWith(ordinary)); fit < 12_000 {
		t.Errorf("%d instances fit, which leaves no margin", fit)
	}
}

func TestInvalidTextHasAnEstimate(t *testing.T) {
	for _, text := range []string{``, `}`, `1`, `"`, `{"a\`, `[}]]`} {
		if got := estimate([]byte(text)); got < objectBytes {
			t.Errorf("%s: %d", text, got)
		}
	}
}
