package cli_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// besideQueuesWithNamespaces is besideQueues for a kind with each form of a field about namespaces.
func besideQueuesWithNamespaces(t *testing.T) {
	t.Helper()
	fields := strings.NewReplacer("TEXT", "{type: string}", "FIELDS", "type: object, properties", "\n", "\n              ").Replace(`targetNamespace: TEXT
allNamespaces: {type: boolean}
createNamespace: {type: boolean}
login: {FIELDS: {secretName: TEXT, namespace: TEXT}}
alarm: {FIELDS: {metricName: TEXT, namespace: TEXT}}
home: {required: [namespace], FIELDS: {namespace: TEXT}}
peers: {type: array, items: {FIELDS: {port: TEXT, namespaces: {type: array, items: TEXT}, namespaceSelector: {FIELDS: {team: TEXT}}}}}
`)
	besideQueues(t, "secretName: {type: string}", fields+"secretName: {type: string}")
}

// importedFrom returns schema.from of a new import on one line, and what the command has said.
func importedFrom(t *testing.T, flags string) (from, said string) {
	t.Helper()
	folder := t.TempDir() + "/out"
	said = run(strings.Fields("import -f crd.yaml --output-dir " + folder + " " + flags)...)
	wantPrinted(t, "test "+folder, "1 case passed")
	blueprint, err := os.ReadFile(folder + "/blueprint.yaml")
	if err != nil {
		t.Fatal(said, err)
	}
	return strings.Join(strings.Fields(regexp.MustCompile(`(?s)resource: main.*namespaces: Isolated\n`).FindString(string(blueprint))), " "), said
}

func TestImportLeavesOutFieldsAboutNamespaces(t *testing.T) {
	const (
		status = " status: [conditions, url] "
		nested = "except: ['spec.peers[*].namespaceSelector', 'spec.peers[*].namespaces'] "
	)
	for flags, want := range map[string]string{
		"":                               "spec: [alarm, createNamespace, disk, home, image, login, peers, secretName, size]" + status + nested,
		"--fields image,peers":           "spec: [image, peers]" + status + nested,
		"--fields image,targetNamespace": "spec: [image, targetNamespace]" + status + "namespaces",
		"--fields image,peers,peers[*].namespaces":       "spec: [image, peers]" + status + "except: ['spec.peers[*].namespaceSelector'] ",
		"--fields image,peers[*].namespaceSelector.team": "spec: [image, 'peers[*].namespaceSelector.team']" + status + "namespaces",
		"--fields *": "except: [spec.allNamespaces, 'spec.peers[*].namespaceSelector', 'spec.peers[*].namespaces', spec.targetNamespace] ",
	} {
		t.Run(flags, func(t *testing.T) {
			besideQueuesWithNamespaces(t)
			from, said := importedFrom(t, flags)
			if !strings.Contains(from, want) || strings.Contains(said, "another's namespace there") != strings.Contains(want, "except") {
				t.Errorf("got %s, want %s, after:\n%s", from, want, said)
			}
		})
	}
}

func TestImportSaysThatAFixedValueIsNoExpression(t *testing.T) {
	for value, warns := range map[string]bool{"${schema.metadata.namespace}": true, "platform": false} {
		t.Run(value, func(t *testing.T) {
			besideQueuesWithNamespaces(t)
			if _, said := importedFrom(t, "--set targetNamespace="+value); strings.Contains(said, "stays plain text") != warns {
				t.Errorf("import has said:\n%s", said)
			}
		})
	}
}

func TestTheNoteOfImportHasTheFieldsThatLeaveNothingOut(t *testing.T) {
	// The results are those of the release that left nothing out.
	for _, c := range []struct{ fields, others, want string }{
		{want: "spec: [alarm, allNamespaces, createNamespace, disk, home, image, login, peers, secretName, size, targetNamespace] status: [conditions, url] checksum: f6918aa53d38e6d95"},
		{others: "--set targetNamespace=a --set disk.class=b", want: "spec: [alarm, allNamespaces, createNamespace, disk, home, image, login, peers, secretName, size] status: [conditions, url] except: [spec.disk.class] checksum: f34c66dc01b7832ea"},
		{fields: "--fields image,peers", want: "spec: [image, peers] status: [conditions, url] checksum: f4e7da7616fb37fb9"},
		{fields: "--fields *", want: "spec: ['*'] status: [conditions, url] checksum: fa4c452e7ea86276a"},
	} {
		t.Run(c.fields+c.others, func(t *testing.T) {
			besideQueuesWithNamespaces(t)
			_, said := importedFrom(t, c.fields+" "+c.others)
			printed := regexp.MustCompile(`keep them by (--fields \S+)\n`).FindStringSubmatch(said)
			if printed == nil {
				t.Fatal(said)
			}
			from, said := importedFrom(t, strings.ReplaceAll(printed[1], "'", "")+" "+c.others)
			if !strings.Contains(from, c.want) || strings.Contains(said, "another's namespace there") {
				t.Errorf("got %s, want %s, after:\n%s", from, c.want, said)
			}
			if !strings.Contains(said, "consumers choose spec.peers[*].namespaces, and so can reach") {
				t.Errorf("no warning is about the field:\n%s", said)
			}
		})
	}
}
