package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"
)

func fieldsToSet(t *testing.T) (fields spec.Schema) {
	t.Helper()
	err := yaml.Unmarshal([]byte(`
type: object
properties:
  version: {type: string}
  tier: {type: string, enum: [small, large, "$(id)"], description: "How\nbig"}
  count: {type: integer}
  share: {type: number}
  cpu: {x-kubernetes-int-or-string: true}
  backup: {type: object, properties: {enabled: {type: boolean}}}
  tags: {type: array, items: {type: string}}
  ports: {type: array, items: {type: integer}}
  users: {type: array, items: {type: object, properties: {name: {type: string}, admin: {type: boolean}}}}
  labels: {type: object, additionalProperties: {type: string}}
  values: {type: object, x-kubernetes-preserve-unknown-fields: true}
`), &fields)
	if err != nil {
		t.Fatal(err)
	}
	return fields
}

func TestTheSchemaTypesWhatIsSet(t *testing.T) {
	for settings, want := range map[string]string{
		"version=16|count=010|share=0.5":        `{"count":10,"share":0.5,"version":"16"}`,
		"version=[a,b]=c|tier=":                 `{"tier":"","version":"[a,b]=c"}`,
		"count=1|spec.count=9007199254740993":   `{"count":9007199254740993}`,
		`version=cn=a,dc=b\,o=c`:                `{"version":"cn=a,dc=b\\,o=c"}`,
		`version=a\,count=3\,tier=b`:            `{"version":"a,count=3,tier=b"}`,
		`tags=["a,count=3"]`:                    `{"tags":["a,count=3"]}`,
		"cpu=2":                                 `{"cpu":2}`,
		"cpu=0.5":                               `{"cpu":"0.5"}`,
		"backup.enabled=true":                   `{"backup":{"enabled":true}}`,
		"ports=80, 443|tags=":                   `{"ports":[80,443],"tags":[]}`,
		`tags=[1.10, no, "a,b"]|tags[3]=ü`:      `{"tags":["1.10","no","a,b","ü"]}`,
		"users[0].name=7|users[0].admin=true":   `{"users":[{"admin":true,"name":"7"}]}`,
		`users=[{"name":"a"}, {name: 7}]`:       `{"users":[{"name":"a"},{"name":"7"}]}`,
		`labels.example\.org/team=1`:            `{"labels":{"example.org/team":"1"}}`,
		`values.a[0]=1|values.b=x|values.c="1"`: `{"values":{"a":[1],"b":"x","c":"1"}}`,
		`values={a: true, b: "true"}`:           `{"values":{"a":true,"b":"true"}}`,
	} {
		content, err := specOfSettings(fieldsToSet(t), strings.Split(settings, "|"))
		if got, _ := json.Marshal(content); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v; want %s", settings, got, err, want)
		}
	}
}

func TestABadSettingSaysWhatIsExpected(t *testing.T) {
	for setting, want := range map[string]string{
		"count":               "FIELD=VALUE",
		"=1":                  "expected a field",
		"backup..a=1":         "expected a field",
		"tags[-1]=a":          "expected a field",
		"version=17,count=3":  "own --set",
		"tags=a, spec.cpu=3":  "own --set",
		"cpu=1,labels.a=b":    "own --set",
		"cuont=1":             `"count"`,
		"backup={on: true}":   `"enabled"`,
		"count=1.5":           "an integer",
		"share=NaN":           "a number",
		"backup.enabled=yes":  "true or false",
		"backup=true":         "an object",
		"tags={a,b}":          "a list",
		"count[0]=1":          "not a list",
		"tags[999999999]=a":   "[0] first",
		"users.name=a":        "[0]",
		"labels.a.b=c":        `\.`,
		"labels={a:b}":        "space",
		"tags=[a":             "yaml",
		"tags=[a],count=1":    "yaml",
		"values={a: &a [*a]}": "aliases",
	} {
		if _, err := specOfSettings(fieldsToSet(t), []string{setting}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", setting, err, want)
		}
	}
}

func TestSettingsComplete(t *testing.T) {
	for typed, want := range map[string]string{
		"t":                "tags=\t|tier=\tHow big",
		"spec.b":           "spec.backup.\t",
		"users[0].a":       "users[0].admin=\t",
		"backup.enabled=t": "backup.enabled=true\t",
		"tier=":            "tier=small\t|tier=large\t",
		"nothing..":        "",
	} {
		if got := strings.Join(settingsFor(fieldsToSet(t), typed), "|"); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
}
