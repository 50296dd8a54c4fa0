package kindfields_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
)

var short = strings.NewReplacer("TEXT", "{type: string}", "FIELDS", "type: object, properties", "OPEN", "x-kubernetes-preserve-unknown-fields: true", "RULES", "x-kubernetes-validations")

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte("{"+short.Replace(text)+"}"), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func take(t *testing.T, topLevel, from string) (*kindfields.Taken, error) {
	t.Helper()
	kind, err := kindfields.Of(parse[*spec.Schema](t, "FIELDS: {kind: TEXT, "+topLevel+"}"))
	if err != nil {
		return nil, err
	}
	taken, errs := kind.Take(parse[*v1alpha1.KindFields](t, from), nil)
	return taken, errs.ToAggregate()
}

func TestTheSpecHasWhatIsChosen(t *testing.T) {
	const whole = `FIELDS: {a: {type: string, format: date-time, description: "${x}", default: b}}, oneOf: [{required: [a]}], RULES: [{rule: self == oldSelf}]`
	for name, c := range map[string]struct{ kind, from, want, unmet string }{
		"all by name": {kind: "spec: {" + whole + "}", from: "spec: [a]", want: whole},
		"a part": {
			kind: `spec: {FIELDS: {o: {FIELDS: {a: TEXT, b: TEXT}, default: {b: x}, oneOf: [{required: [a]}, {required: [b]}]}}}`,
			from: "spec: [o.a]", want: "FIELDS: {o: {FIELDS: {a: TEXT}}}",
		},
		"required": {
			kind: `spec: {required: [a, b, c, o], FIELDS: {a: TEXT, b: TEXT, c: {type: string, default: x}, o: {required: [b], FIELDS: {a: TEXT, b: TEXT}}}}`,
			from: "spec: [a, o.a]", want: "required: [a], FIELDS: {a: TEXT, o: {FIELDS: {a: TEXT}}}", unmet: "spec.o.b spec.b",
		},
		"rules": {
			kind: `spec: {FIELDS: {a-b: TEXT, c: TEXT, o: {FIELDS: {a: TEXT, b: TEXT}}}, RULES: [{rule: has(self.c)}, {rule: has(self.o)}, {rule: self == oldSelf},
  {rule: "self.?a__dash__b == oldSelf.?a__dash__b", fieldPath: .c, messageExpression: self.c}, {rule: has(self.a__dash__b), fieldPath: .a-b}]}`,
			from: "spec: [a-b, o.a]",
			want: `FIELDS: {a-b: TEXT, o: {FIELDS: {a: TEXT}}}, RULES: [{rule: "self.?a__dash__b == oldSelf.?a__dash__b"}, {rule: has(self.a__dash__b), fieldPath: .a-b}]`,
		},
		"elements without their key": {
			kind: `spec: {FIELDS: {l: {type: array, maxItems: 3, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [b], items: {FIELDS: {a: TEXT, b: TEXT}}}}}`,
			from: `spec: ["l[*].a"]`, want: "FIELDS: {l: {type: array, maxItems: 3, items: {FIELDS: {a: TEXT}}}}",
		},
		"elements with their key": {
			kind: `spec: {FIELDS: {l: {type: array, nullable: true, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [a], items: {required: [a], FIELDS: {a: TEXT, b: TEXT}}}}}`,
			from: `spec: [l], except: ["spec.l[*].b"]`,
			want: "FIELDS: {l: {type: array, nullable: true, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [a], items: {required: [a], FIELDS: {a: TEXT}}}}",
		},
		"a key of a map":                     {kind: "spec: {FIELDS: {m: {type: object, additionalProperties: TEXT}}}", from: `spec: ['m["a.b"]']`, want: "FIELDS: {m: {FIELDS: {a.b: TEXT}}}"},
		"a part of an open object is closed": {kind: "spec: {OPEN, FIELDS: {a: TEXT}}", from: "spec: [z]", want: "FIELDS: {z: {OPEN}}"},
		"an exception closes an open object": {kind: "spec: {OPEN, FIELDS: {a: TEXT, b: TEXT}}", from: "spec: ['*'], except: [spec.b]", want: "FIELDS: {a: TEXT}"},
		"nothing of an open object":          {kind: "spec: {type: object, OPEN}", want: "type: object"},
		"a kind without spec":                {kind: "data: TEXT, status: {type: object}", from: "spec: ['*']", want: "FIELDS: {data: TEXT}"},
	} {
		t.Run(name, func(t *testing.T) {
			taken, err := take(t, c.kind, c.from)
			if err != nil {
				t.Fatal(err)
			}
			if engine.HashOf(taken.Spec) != engine.HashOf(parse[kindfields.Schema](t, c.want)) || fmt.Sprint(taken.Unmet) != "["+c.unmet+"]" {
				got, _ := yaml.Marshal(taken.Spec)
				t.Errorf("unmet: %v, spec:\n%s", taken.Unmet, got)
			}
		})
	}
}

const nested = `spec: {FIELDS: {a: TEXT, m: {type: object, additionalProperties: TEXT}, l: {type: array, items: {FIELDS: {inner: TEXT}}}}},
  status: {FIELDS: {o: {required: [seen], FIELDS: {seen: {type: string, enum: [a], default: a}}}, composition: TEXT, conditions: {type: array, items: {FIELDS: {type: TEXT}}}}}`

func TestTheChecksumChangesExactlyIfAnUnnamedFieldWouldBePublished(t *testing.T) {
	for _, c := range []struct {
		from, at, added, except string
		changes                 bool
	}{
		{from: "spec: [l]", at: "inner:", added: "new: TEXT", changes: true},
		{from: "spec: [l]", at: "FIELDS: {inner", added: "OPEN", changes: true},
		{from: "spec: [l]", at: "FIELDS: {inner", added: "additionalProperties: true", changes: true},
		{from: "spec: ['*']", at: "m: {", added: "new: TEXT", changes: true},
		{from: "status: [o]", at: "seen:", added: "new: TEXT", changes: true},
		{from: "spec: [a, m, l]", at: "m: {", added: "new: TEXT"},
		{from: "spec: ['l[*].inner']", at: "inner:", added: "new: TEXT"},
		{from: "spec: [l]", at: "inner:", added: "new: TEXT", except: ", except: ['spec.l[*].new']"},
	} {
		before, err := take(t, nested, c.from)
		if err != nil {
			t.Fatal(err)
		}
		after, err := take(t, strings.Replace(nested, c.at, c.added+", "+c.at, 1), c.from+c.except)
		if err != nil {
			t.Fatal(err)
		}
		if (before.Checksum != after.Checksum) != c.changes || before.Paths().Equal(after.Paths()) == c.changes {
			t.Errorf("%+v: %q became %q, with %v", c, before.Checksum, after.Checksum, after.Paths())
		}
	}
}

func TestTheStatusHasOnlyTypes(t *testing.T) {
	taken, err := take(t, nested, "status: ['*']")
	if err != nil {
		t.Fatal(err)
	}
	if !taken.Conditions || engine.HashOf(taken.Status) != engine.HashOf(parse[kindfields.Schema](t, "FIELDS: {o: {FIELDS: {seen: TEXT}}}")) {
		t.Errorf("got %+v", taken)
	}
}

func TestWrongPathsAreRejected(t *testing.T) {
	for from, want := range map[string]string{
		"spec: [b]":                          "expected one of a, l, m",
		"spec: [a.b]":                        "spec.a has no fields",
		"spec: [l.inner]":                    "is a list",
		"spec: ['l[0]']":                     "expected a path",
		"spec: ['m[*]', m.a]":                "both",
		"spec: [m], except: [spec.m.a]":      "single keys",
		"spec: [l], except: ['spec.l[*]']":   "would be empty",
		"spec: [l], except: ['spec.l[*].x']": `no field "x"`,
		"spec: [l], except: [spec.a]":        "inside a chosen field",
		"status: [composition]":              "krop's own",
		"status: ['conditions[*].type']":     "as a whole",
	} {
		if _, err := take(t, nested, from); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", from, err, want)
		}
	}
}

func TestAPathIntoAnOpenObjectIsBounded(t *testing.T) {
	long := strings.Repeat("a.", 100) + "a"
	for _, from := range []string{"spec: [" + long + "]", "spec: [a], except: [spec." + long + "]"} {
		if _, err := take(t, "spec: {type: object, OPEN}", from); !strings.Contains(fmt.Sprint(err), "at most 32 steps") {
			t.Errorf("got %v", err)
		}
	}
}
