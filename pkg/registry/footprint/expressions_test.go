package footprint

import (
	"encoding/json"
	"runtime"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

func TestTheEstimateCoversCompiledExpressions(t *testing.T) {
	known, err := builtin.New()
	if err != nil {
		t.Fatal(err)
	}
	for name, expression := range map[string]string{
		"a field":     `schema.spec.tier + '#'`,
		"a choice":    `schema.spec.tier == \"t#\" ? schema.metadata.name : \"v#\"`,
		"a sum":       `string(#` + strings.Repeat("+size(schema.spec.tier)", 10) + `)`,
		"short words": `string([#` + strings.Repeat(",1", 40) + `][0])`,
		"a loop":      `schema.spec.tier.split(',').filter(x, x != '#').map(x, {'a': x}.a).join('-')`,
	} {
		blueprint := &v1alpha1.ResourceGraphDefinition{}
		text := `{"metadata":{"name":"apps"},"spec":{"schema":{"group":"example.org","apiVersion":"v1","kind":"App","spec":{"tier":"string"}},"resources":[` +
			`{"id":"c","template":{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c"},"data":{` + repeated(200, `"k#":"${`+expression+`}"`) + `}}}]}}`
		if err := json.Unmarshal([]byte(text), blueprint); err != nil {
			t.Fatal(err)
		}
		programs := make([]*engine.Program, 3)
		for i := range programs {
			program, errs := kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider"}, known, nil)
			programs[i] = program
			if len(errs) > 0 {
				t.Fatal(name, errs[0])
			}
		}
		with := liveHeap()
		clear(programs)
		estimated, measured := OfCompiled(blueprint.Spec), (with-liveHeap())/int64(len(programs))
		runtime.KeepAlive(programs)
		t.Logf("%s: take %d bytes, estimated %d", name, measured, estimated)
		if ratio := float64(estimated) / float64(measured); ratio < 0.5 || ratio > 2.5 {
			t.Errorf("%s: the estimate is %.2f times the heap", name, ratio)
		}
	}
}

func TestAnExpressionEndsAtItsBrace(t *testing.T) {
	for text, want := range map[string]int64{
		`"a ${b.c} d e"`: 3, `"${{'a': b}} c"`: 3, `"${'}' + \"\\\"}\"} c"`: 3, `"${a", "b": "c"`: 1, `${\`: 1, `${'\\`: 1, `${`: 0,
	} {
		if got := ofExpressions([]byte(text)); got != expressionBytes+want*tokenBytes {
			t.Errorf("%s has %d tokens, want %d", text, (got-expressionBytes)/tokenBytes, want)
		}
	}
}
