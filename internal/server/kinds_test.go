package server

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	cliflag "k8s.io/component-base/cli/flag"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	patience       = 2 * time.Minute
	annotationMood = v1alpha1.Prefix + "mood"
)

// TestLongANewKindIsOneRow upgrades an installation to a krop with three more kinds.
func TestLongANewKindIsOneRow(t *testing.T) {
	seen := make(noteController, 100)
	openNotes := func(_ context.Context, h *home, store *kind.Store) (parts, error) {
		run := func(ctx context.Context) error { return informer.Run(ctx, h.records(store).ListerWatcher(), seen) }
		return parts{storage: forgetful{store.Main}, run: run}, nil
	}
	openNothing := func(context.Context, *home, *kind.Store) (parts, error) { return parts{}, nil }
	k := upgradeTo(t, append(OwnKinds(),
		Kind{definition: define(t, "Note"), open: openNotes, annotations: []string{annotationMood}},
		Kind{definition: define(t, "Memo"), open: openNotes, size: budget.ExpressionBytes},
		Kind{definition: define(t, "Vote"), open: openNothing, storedByKcp: true},
	))
	contains(t, k.check(t).String(), "not checked: notes.krop.opendefense.cloud: the kind is not published")
	k.bootstrap(t)

	t.Run("served with its own annotations", func(t *testing.T) {
		var created testbed.Output
		eventually(t, func() (err error) { created, err = k.create(t, "Note", "first", 1); return err })
		if !strings.Contains(created.Stdout, annotationMood) || strings.Contains(created.Stdout, v1alpha1.AnnotationPaused) {
			t.Errorf("its annotations are %s", created.Stdout)
		}
	})
	t.Run("its controller runs", func(t *testing.T) {
		select {
		case name := <-seen:
			contains(t, name, "first")
		case <-time.After(patience):
			t.Error("the controller has seen nothing")
		}
	})
	t.Run("bounded by its own size", func(t *testing.T) {
		_, err := k.create(t, "Note", "large", budget.BlueprintBytes.Default+1)
		succeeds(t, err)
		for name, bound := range map[string]*budget.Bound{
			"Note": budget.InstanceBytes, "Memo": budget.ExpressionBytes, "ResourceGraphDefinition": budget.BlueprintBytes,
		} {
			_, err := k.create(t, name, "too-large", bound.Default+1)
			contains(t, fmt.Sprint(err), bound.Name)
		}
	})
	t.Run("in the roles", k.testRoles)
	t.Run("checked", k.testCheck)
}

func (k upgraded) testRoles(t *testing.T) {
	admin, err := k.bed.Config(testbed.Admin)
	succeeds(t, err)
	address, _, _ := strings.Cut(admin.Host, "/clusters/")
	asKrop := []string{"--kubeconfig", k.options.Kubeconfig, "--server", address + kcp.DefaultHome.RequestPath()}
	for _, args := range [][]string{{"get", "notes"}, {"auth", "can-i", "list", "apiexports/votes.krop.opendefense.cloud", "--subresource=content"}} {
		eventually(t, func() error {
			_, err := k.bed.Kubectl(testbed.Admin).Run(t.Context(), append(args, asKrop...)...)
			return err
		})
	}
	eventually(t, func() error {
		_, err := k.bed.Kubectl(testbed.Provider).Apply(t.Context(), `
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: votes}
spec: {reference: {export: {path: "root:krop", name: votes.krop.opendefense.cloud}}}`)
		return err
	})
	eventually(t, func() error { _, err := k.create(t, "Vote", "first", 1); return err })
}

func (k upgraded) testCheck(t *testing.T) {
	eventually(t, func() error {
		if report := k.check(t); len(report.Differences) > 0 || strings.Contains(report.String(), v1alpha1.GroupVersion.Group) {
			return fmt.Errorf("with nothing wrong: %s", report)
		}
		return nil
	})
	_, err := k.create(t, "Note", "forgotten", 1)
	succeeds(t, err)
	report := k.check(t)
	if found := report.Differences; len(found) != 1 || found[0].Problem != check.NotServed || !strings.HasSuffix(found[0].Object, "forgotten") {
		t.Errorf("with a note that isn't listed: %s", report)
	}
}

func TestEveryGeneratedDefinitionHasARow(t *testing.T) {
	files, err := filepath.Glob("../../manifests/crd/*.yaml")
	succeeds(t, err)
	var generated, rows []string
	for _, file := range files {
		generated = append(generated, embedded("crd/"+filepath.Base(file)).Name)
	}
	for _, row := range OwnKinds() {
		rows = append(rows, row.definition.Name)
	}
	slices.Sort(generated)
	if slices.Sort(rows); !slices.Equal(generated, rows) {
		t.Errorf("manifests/crd defines %v, and the table has %v", generated, rows)
	}
}

// forgetful has a fault for krop check to find: it doesn't list the object "forgotten".
type forgetful struct{ *genericregistry.Store }

func (f forgetful) List(ctx context.Context, options *metainternalversion.ListOptions) (runtime.Object, error) {
	list, err := f.Store.List(ctx, options)
	if err != nil {
		return nil, err
	}
	items, err := meta.ExtractList(list)
	if err != nil {
		return nil, err
	}
	return list, meta.SetList(list, slices.DeleteFunc(items, func(item runtime.Object) bool { return registry.AsObject(item).GetName() == "forgotten" }))
}

// noteController passes on the names that it sees.
type noteController chan string

func (noteController) Decode(object *unstructured.Unstructured) string { return object.GetName() }
func (c noteController) Put(name string)                               { c <- name }
func (noteController) Gone(string)                                     {}
func (noteController) Synced()                                         {}

func define(t *testing.T, name string) *apiextensionsv1.CustomResourceDefinition {
	definition := &apiextensionsv1.CustomResourceDefinition{}
	succeeds(t, yaml.UnmarshalStrict(fmt.Appendf(nil, `
metadata: {name: %[2]ss.krop.opendefense.cloud}
spec:
  group: krop.opendefense.cloud
  scope: Cluster
  names: {kind: %[1]s, listKind: %[1]sList, singular: %[2]s, plural: %[2]ss}
  versions:
  - {name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {text: {type: string}}}}}
`, name, strings.ToLower(name)), definition))
	return definition
}

// upgraded is a test bed whose krop runs in this process.
type upgraded struct {
	bed     *testbed.Bed
	kinds   []Kind
	options *apiserver.Options
}

func upgradeTo(t *testing.T, kinds []Kind) upgraded {
	bed, err := testbed.Start(t.Context(), testbed.Options{WithoutHost: true})
	succeeds(t, err)
	t.Cleanup(func() { succeeds(t, bed.Stop()) })
	succeeds(t, bed.Krop.Stop())
	options, ended := optionsOf(t, bed.Krop), make(chan error, 1)
	go func() { ended <- Run(t.Context(), kinds, options) }()
	t.Cleanup(func() { succeeds(t, <-ended) })
	eventually(t, func() error {
		_, err := bed.Kubectl(testbed.Provider).Run(t.Context(), "get", "resourcegraphdefinitions")
		return err
	})
	return upgraded{bed, kinds, optionsOf(t, bed.Krop)}
}

func optionsOf(t *testing.T, krop *testbed.Server) *apiserver.Options {
	options, flags := apiserver.NewOptions(), pflag.NewFlagSet("serve", pflag.ContinueOnError)
	var groups cliflag.NamedFlagSets
	options.AddFlags(&groups)
	for _, group := range groups.FlagSets {
		flags.AddFlagSet(group)
	}
	succeeds(t, flags.Parse(krop.Args()))
	return options
}

func (k upgraded) bootstrap(t *testing.T) {
	admin, err := k.bed.Config(testbed.Admin)
	succeeds(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	_, err = Bootstrap(ctx, k.kinds, kcp.BootstrapConfig{
		SetupConfig: kcp.SetupConfig{REST: admin, KropUser: "krop"}, ExternalURL: k.options.ExternalURL, BindGroups: []string{"system:authenticated"},
	})
	succeeds(t, err)
}

func (k upgraded) check(t *testing.T) *check.Report {
	t.Helper()
	report, err := Check(t.Context(), k.kinds, k.options, 0)
	succeeds(t, err)
	return report
}

// create creates an object as the provider, and prints its annotations.
func (k upgraded) create(t *testing.T, kind, name string, size int) (testbed.Output, error) {
	object := fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"name": %q, "annotations": {%q: "fine", %q: "true"}}, "text": %q}`,
		v1alpha1.GroupVersion, kind, name, annotationMood, v1alpha1.AnnotationPaused, strings.Repeat("x", size))
	return k.bed.Kubectl(testbed.Provider).RunWithInput(t.Context(), object, "create", "-f", "-", "--validate=false", "-o", "jsonpath={.metadata.annotations}")
}

var eventually = poll.Within(patience).Succeeds

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("%q is missing in: %s", part, text)
	}
}
