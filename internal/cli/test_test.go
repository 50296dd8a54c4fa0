package cli_test

import (
	"encoding/xml"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	storeBlueprint = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: stores}
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: Store
    spec: {parts: integer | default=2 maximum=9}
    status: {phases: '${disks.map(d, d.status.phase).join(",")}'}
  resources:
  - id: settings
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {share: "${string(10 / schema.spec.parts)}"}}
  - id: disks
    target: host
    forEach: [{part: '${["a", "b"]}'}]
    template: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: default, name: "disk-${part}"}}
  - id: report
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: report}, data: {phase: "${disks[0].status.phase}"}}
  - id: team
    template: {apiVersion: example.org/v1, kind: Team, metadata: {name: team}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: teams.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Team, plural: teams}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`
	storeCase     = "blueprint: ../blueprint.yaml\ninstance: {apiVersion: example.org/v1, kind: Store, metadata: {name: a}, spec: {}}\n"
	storeCaseFile = "tests/a.case.yaml"
	storeSnapshot = "tests/a.snap"
	onePassed     = "1 case passed\n"
	oneFailed     = "Error: 1 of 1 case failed\n"
)

func inStoreFolder(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	saveFile(t, "blueprint.yaml", storeBlueprint)
	saveFile(t, storeCaseFile, storeCase)
}

func saveFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func wantFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s has changed (%v):\n%s", path, err, got)
	}
}

func wantPrinted(t *testing.T, command string, texts ...string) {
	t.Helper()
	said := run(strings.Fields(command)...)
	if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
		t.Errorf("krop %s: want %q, got:\n%s", command, texts, said)
	}
}

func TestCasesThatPass(t *testing.T) {
	inStoreFolder(t)
	for _, text := range []string{
		storeCase + `expect: {children: {settings: {data: {share: "5"}}}, waiting: {report: "disks[0].status.phase"}}`,
		storeCase + "expect: {children: {settings: {immutable: null, data: {other: null}}}, status: {phases: null}}",
		storeCase + "statuses: {disks: {phase: Bound}}\nexpect: {waiting: {}, status: {state: ACTIVE}, conditions: {Ready: {status: 'True'}}}",
		storeCase + "statuses: {disks: {phase: Bound}, 'disks[1]': {phase: Lost}}\nexpect: {status: {phases: 'Bound,Lost', state: IN_PROGRESS}}",
		strings.Replace(storeCase, "{}", "{parts: 10}", 1) + "expect: {error: spec.parts}",
		strings.Replace(storeCase, "{}", "{parts: 0}", 1) + "expect: {error: division by zero}",
		"\ufeff---\r\n" + strings.ReplaceAll(storeCase, "\n", "\r\n") + "expect: {status: {state: IN_PROGRESS}}\r\n---\r\n",
	} {
		saveFile(t, storeCaseFile, text)
		wantPrinted(t, "test .", onePassed)
	}
}

func TestCasesThatFailEvenWithUpdate(t *testing.T) {
	inStoreFolder(t)
	for text, want := range map[string]string{
		`expect: {children: {settings: {data: {share: "4"}}}}`: "-      share: \"4\"\n    +      share: \"5\"",
		"expect: {children: {settings: {dta: null}}}":          "settings.dta: Forbidden",
		"expect: {children: {settings: {data: null}}}":         "-    data: null",
		"expect: {children: {disks: [{spek: null}]}}":          "disks[0].spek: Forbidden",
		"expect: {children: {report: null}}":                   "write []",
		"expect: {status: {fases: null}}":                      "status.fases: Forbidden",
		"expect: {children: {settings: {}}}":                   "+    kind: ConfigMap",
		"expect: {children: {disks: [{apiVersion: v1}]}}":      "disk-b",
		"expect: {children: {report: []}}":                     "report waits for",
		"expect: {children: {setings: []}}":                    `no resource "setings"`,
		"expect: {waiting: {}}":                                "+  report:",
		"expect: {status: {}}":                                 "+  state:",
		"expect: {error: anything}":                            "there is none",
		"expect: {error: a, waiting: {}}":                      "no other expectation",
		"expect: {error: ' '}":                                 "expect.error has no value",
		"expect: {status: }":                                   "expect.status has no value",
		"expect:":                                              "expect has no value",
		"expect: {}":                                           "expect is empty",
		"Expect: {waiting: {}}":                                `unknown field "Expect"`,
		"expect: {staus: {a: b}}":                              `unknown field "expect.staus"`,
		"---\nexpect: {waiting: {}}":                           "only one document",
		"blueprint: ../blueprint.yaml":                         "is repeated",
		"statuses: {disk: {phase: Bound}}":                     `no resource "disk"`,
		"statuses: {disks: {phse: Bound}}":                     "disks.status.phse",
		"statuses: {disks: {phase: true}}":                     "must be of type string",
		"statuses: {'disks[2]': {phase: Bound}}":               "not used",
		"files: [../blueprint.yaml]":                           "not used",
		"earlierBlueprint: ../blueprint.yaml":                  "the blueprint itself",
		"earlierBlueprint: absent.yaml":                        "absent.yaml",
	} {
		saveFile(t, storeCaseFile, storeCase+text)
		wantPrinted(t, "test . --update", want, oneFailed)
		wantFile(t, storeCaseFile, storeCase+text)
	}
	for text, want := range map[string]string{"": "division by zero", "expect: {error: another}": "-another"} {
		saveFile(t, storeCaseFile, strings.Replace(storeCase, "{}", "{parts: 0}", 1)+text)
		wantPrinted(t, "test . --update", want, oneFailed)
	}
	saveFile(t, "blueprint.yaml", strings.Replace(storeBlueprint, "spec.parts", "spec.part", 1))
	saveFile(t, storeCaseFile, storeCase+"expect: {error: part}")
	wantPrinted(t, "test . --update", "blueprint.yaml:13", oneFailed)
	if _, err := os.Stat(storeSnapshot); err == nil {
		t.Error("a case that failed has a snapshot")
	}
}

func TestNoCaseIsSkippedUnseen(t *testing.T) {
	inStoreFolder(t)
	wantPrinted(t, "test . "+t.TempDir(), "Error: ", "has no cases")
	saveFile(t, "tests/b.cases.yaml", storeCase)
	wantPrinted(t, "test . --update", "must end in .case.yaml", "1 of 2 cases failed")
}

func TestSnapshotsChangeOnlyWithUpdate(t *testing.T) {
	inStoreFolder(t)
	wantPrinted(t, "test .", "expects nothing", oneFailed)
	wantPrinted(t, "test . --update", "updated", onePassed)
	wantPrinted(t, "test . --update", "ok ", onePassed)
	saveFile(t, "blueprint.yaml", strings.Replace(storeBlueprint, "10 /", "12 /", 1))
	wantPrinted(t, "test .", `+  share: "6"`, oneFailed)
	wantPrinted(t, "test . --update", "updated")
	wantPrinted(t, "test .", onePassed)
	wantFile(t, storeCaseFile, storeCase)
	saveFile(t, storeSnapshot, "mine")
	wantPrinted(t, "test . --update", "not written by krop test", oneFailed)
	wantFile(t, storeSnapshot, "mine")
}

func TestAnEditMustNotDeleteData(t *testing.T) {
	const allow = "{name: stores, annotations: {krop.opendefense.cloud/allow-data-loss: disks}}"
	const lost = `resource "disks": the edit deletes PersistentVolumeClaim`
	for name, c := range map[string]struct {
		// both and edit are pairs of old and new text.
		both, edit []string
		fails      string
	}{
		"a name without data":  {edit: []string{"name: settings", "name: other"}},
		"a name":               {edit: []string{"disk-", "volume-"}, fails: lost},
		"an id":                {edit: []string{"disks", "volumes"}, fails: lost},
		"a target":             {edit: []string{"target: host", "target: provider"}, fails: lost},
		"a shorter list":       {edit: []string{`, "b"`, ""}, fails: lost},
		"a false condition":    {edit: []string{"target: host", "target: host\n    includeWhen: ['${schema.spec.parts > 2}']"}, fails: lost},
		"a true condition":     {edit: []string{"target: host", "target: host\n    includeWhen: ['${schema.spec.parts > 1}']"}},
		"a declared rename":    {edit: []string{"id: disks", "id: volumes\n    previousId: disks", "disks", "volumes"}},
		"an allowed loss":      {edit: []string{"disk-", "volume-", "{name: stores}", allow}},
		"a child that is kept": {both: []string{"target: host", "target: host\n    deletionPolicy: Orphan"}, edit: []string{"disk-", "volume-"}, fails: "the edit releases"},
		"a stored default":     {both: []string{"disk-", "disk-${string(schema.spec.parts)}"}, edit: []string{"default=2", "default=3"}},
		"a custom resource":    {edit: []string{"{name: team}", "{name: other}"}, fails: "may hold data"},
		"another blueprint":    {edit: []string{"name: stores", "name: shops"}, fails: "cannot change the name"},
		"one without data":     {both: []string{"id: team", "id: team\n    holdsData: false"}, edit: []string{"{name: team}", "{name: other}"}},
		"a variable":           {both: []string{"  resources:", "  variables: {prefix: old-}\n  resources:", "disk-", "${variables.prefix}"}, edit: []string{"old-", "new-"}, fails: lost},
		"a child that waits":   {both: []string{"id: report", "id: report\n    holdsData: true"}, edit: []string{"name: report", "name: other"}, fails: "cannot be checked"},
	} {
		t.Run(name, func(t *testing.T) {
			inStoreFolder(t)
			earlier := strings.NewReplacer(c.both...).Replace(storeBlueprint)
			saveFile(t, "tests/published.yaml", earlier)
			saveFile(t, "blueprint.yaml", strings.NewReplacer(c.edit...).Replace(earlier))
			saveFile(t, storeCaseFile, storeCase+"earlierBlueprint: published.yaml")
			if c.fails == "" {
				wantPrinted(t, "test .", onePassed)
				return
			}
			saveFile(t, storeSnapshot, "")
			wantPrinted(t, "test . --update", c.fails, oneFailed)
			wantFile(t, storeSnapshot, "")
			wantFile(t, "tests/published.yaml", earlier)
		})
	}
}

func TestJUnitHasEachCaseWithItsDiff(t *testing.T) {
	inStoreFolder(t)
	saveFile(t, storeCaseFile, storeCase+"expect: {status: {state: IN_PROGRESS}}")
	saveFile(t, "tests/b.case.yaml", storeCase+"expect: {status: {state: <&>}}")
	said := run("test", ".", "-o", "junit")
	var report struct {
		Cases []struct {
			Name    string   `xml:"name,attr"`
			Failure []string `xml:"failure"`
		} `xml:"testsuite>testcase"`
	}
	_, text, _ := strings.Cut(said, xml.Header)
	if err := xml.Unmarshal([]byte(text), &report); err != nil || len(report.Cases) != 2 || !strings.Contains(text, `tests="2" failures="1"`) {
		t.Fatal(err, said)
	}
	if a, b := report.Cases[0], report.Cases[1]; a.Name != "a" || a.Failure != nil || !strings.Contains(strings.Join(b.Failure, ""), "-  state: <&>") || !strings.Contains(said, "Error: 1 of 2") {
		t.Error(said)
	}
}

func TestOtherCommandsSkipCasesAndTheirFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	saveFile(t, "p/blueprint.yaml", storeBlueprint)
	saveFile(t, "p/header.yaml", "{apiVersion: krop.opendefense.cloud/v1alpha1, kind: PackageHeader, metadata: {name: p}, spec: {version: 1.0.0}}")
	both := func() string {
		return run("validate", "-f", "p") + run("package", "build", "-f", "p", "-o", t.TempDir())
	}
	before := both()
	saveFile(t, "p/tests/published.yaml", storeBlueprint)
	wantPrinted(t, "validate -f p", "published.yaml") // without a case, it is a folder like any other
	saveFile(t, "p/tests/a.case.yaml", storeCase)
	saveFile(t, "p/b.case.yaml", storeCase)
	if after := both(); after != before || strings.Contains(after, "Error") {
		t.Errorf("got:\n%swant:\n%s", after, before)
	}
}

func TestAllExamplesHaveCasesThatPass(t *testing.T) {
	t.Chdir("../../examples")
	entries, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		switch name := entry.Name(); {
		case !entry.IsDir(), name == "kcp-operator", name == "etcd": // they install servers, and have no API
		case name == "function", name == "crossplane", name == "crossplane-claim": // its own test and test/crossplane start the functions
			wantPrinted(t, "test "+name, "has no address", "Error: ")
		default:
			wantPrinted(t, "test "+name, " passed\n")
		}
	}
}
