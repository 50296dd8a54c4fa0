package exposed_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
	"go.opendefense.cloud/krop/test/podscene"
)

func paths(t *testing.T, s *podscene.Scene, query exposed.Query) (string, error) {
	query.Key = s.Root.Key
	found, err := s.Finder().Find(warning.WithWarningRecorder(t.Context(), s), query)
	if err != nil {
		return "", err
	}
	var all []string
	for _, child := range found.Children {
		all = append(all, child.Path)
	}
	return strings.Join(all, " "), nil
}

func TestANestedInstanceIsReachedOnlyIfBothBlueprintsExposeIt(t *testing.T) {
	withdraw := func(program *engine.Program) {
		program.Nodes[0].ExposesLogs = false
		program.Nodes[0].Access = engine.Access{Ports: []int32{podscene.Port + 1}}
	}
	for name, change := range map[string]func(parent, nested *exposed.Instance){
		"the parent's revision":        func(parent, _ *exposed.Instance) { withdraw(parent.Program) },
		"the parent's newest revision": func(parent, _ *exposed.Instance) { withdraw(parent.Newest) },
		"the inner revision":           func(_, nested *exposed.Instance) { withdraw(nested.Program) },
		"the inner newest revision":    func(_, nested *exposed.Instance) { withdraw(nested.Newest) },
		"it is only read":              func(parent, _ *exposed.Instance) { parent.Program.Nodes[0].External = true },
		"it is an orphan":              func(parent, _ *exposed.Instance) { parent.Inventory.Resources[0].State = v1alpha1.StateOrphaned },
		"it was released":              func(_, nested *exposed.Instance) { nested.Object.SetLabels(nil) },
		"another one has its name":     func(parent, _ *exposed.Instance) { parent.Inventory.Resources[0].UID = "earlier" },
	} {
		for _, exposure := range []v1alpha1.Exposure{v1alpha1.ExposeLogs, v1alpha1.ExposeExec, v1alpha1.ExposePortForward, v1alpha1.ExposeRun} {
			s, query := podscene.New(t), exposed.Query{Exposure: exposure, Port: podscene.Port}
			nested := s.Nest(s.Root, "database", "inner")
			s.AddPod(nested, "server", "p", "c")
			if got, err := paths(t, s, query); got != "database/server" {
				t.Fatalf("%s: got %q, %v", exposure, got, err)
			}
			change(s.Root, nested)
			if got, err := paths(t, s, query); got != "" || apierrors.IsNotFound(err) {
				t.Errorf("%s, %s: got %q, %v", name, exposure, got, err)
			}
		}
	}
}

func TestAPathChoosesAmongResources(t *testing.T) {
	s := podscene.New(t)
	s.AddPod(s.Root, "web", "w", "c")
	nested := s.Nest(s.Root, "database", "inner")
	s.AddPod(nested, "server", "s", "c")
	s.AddPod(nested, "pooler", "p", "c")
	s.Nest(s.Root, "cache", "closed") // it exposes nothing, which hides no sibling
	for resource, want := range map[string]string{
		"":                "web database/server database/pooler",
		"web":             "web",
		"database":        "database/server database/pooler",
		"database/pooler": "database/pooler",
		"other":           `no resource "other" exposes shells: choose one of cache, database, web`,
		"web/other":       `resource "web" is no nested instance`,
		"database/other":  `in the nested instance "database", no resource "other" exposes shells: choose one of pooler, server`,
		"cache":           `in the nested instance "cache", the provider exposes no shells of this API: ask for expose: [exec] in its blueprint`,
	} {
		got, err := paths(t, s, exposed.Query{Exposure: v1alpha1.ExposeExec, Resource: resource})
		if apierrors.IsBadRequest(err) {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %q, %v; want %q", resource, got, err, want)
		}
	}
}

func TestOnlyLogsOutlastTheStartOfADeletion(t *testing.T) {
	s := podscene.New(t)
	s.AddPod(s.Root, "web", "w", "c")
	s.Root.Object.SetDeletionTimestamp(new(metav1.Now()))
	for exposure, want := range map[v1alpha1.Exposure]string{v1alpha1.ExposeLogs: "web", v1alpha1.ExposeExec: "", v1alpha1.ExposePortForward: "", v1alpha1.ExposeRun: ""} {
		if got, err := paths(t, s, exposed.Query{Exposure: exposure, Port: podscene.Port}); got != want {
			t.Errorf("%s: got %q, %v", exposure, got, err)
		}
	}
}

func TestTheSearchOfNestedInstancesIsBounded(t *testing.T) {
	s := podscene.New(t)
	for i := range 30 {
		s.AddPod(s.Nest(s.Root, "shards", fmt.Sprint("inner", i)), "server", fmt.Sprint("p", i), "c")
	}
	got, err := paths(t, s, exposed.Query{Exposure: v1alpha1.ExposeLogs})
	if strings.Count(got, "shards/server") != 20 || !strings.Contains(s.Warnings, "only 20 nested instances") {
		t.Errorf("got %q, %v, and the warnings %q", got, err, s.Warnings)
	}
}

func TestAMissingRightIsNamedWithoutKropsUser(t *testing.T) {
	denied := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New(`User "private" cannot create resource "jobs" in API group "batch"`))
	got := exposed.Query{Exposure: v1alpha1.ExposeRun}.HostError(denied).Error()
	if !strings.Contains(got, "may not create jobs.batch on the host") || strings.Contains(got, "private") {
		t.Errorf("got %q", got)
	}
}
