package blueprint_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// holders are the workspaces that have bound the export.
type holders struct {
	clusters []logicalcluster.Name
	failures []error                    // of the next reads; the last one lasts
	lacking  []v1alpha1.PermissionClaim // claims that nobody has accepted
}

func (h *holders) Holders(context.Context, v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], bool) {
	return sets.New(h.clusters...), len(h.failures) == 0
}

// ReadHolders is that of kcp.Bindings.
func (h *holders) ReadHolders(context.Context, v1alpha1.ExportKey) (_ sets.Set[logicalcluster.Name], err error) {
	if len(h.failures) > 0 {
		err = h.failures[0]
	}
	if len(h.failures) > 1 {
		h.failures = h.failures[1:]
	}
	return sets.New(h.clusters...), err
}

// Awaited implements blueprint.Consumers.
func (h *holders) Awaited(v1alpha1.ExportKey, []v1alpha1.PermissionClaim) (waiting, of int, missing []v1alpha1.PermissionClaim) {
	return len(h.lacking), len(h.clusters), h.lacking
}

// Unaccepted implements registry.AcceptedClaims.
func (h *holders) Unaccepted(v1alpha1.ExportKey, logicalcluster.Name, []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	return h.lacking, true
}

// warnings collects what a client is warned of.
type warnings []string

func (w *warnings) AddWarning(_, text string) { *w = append(*w, text) }

// edit applies the blueprint with its text changed.
func (s *setup) edit(t *testing.T, annotate bool, replace ...string) (warned warnings, err error) {
	t.Helper()
	changed := object(t, strings.NewReplacer(replace...).Replace(sized))
	if annotate {
		changed.SetAnnotations(map[string]string{v1alpha1.AnnotationAllowBreaking: "true"})
	}
	changed.SetResourceVersion(s.stored(t).GetResourceVersion())
	changed.SetFinalizers(s.stored(t).GetFinalizers())
	_, _, err = s.main.Update(warning.WithWarningRecorder(s.ctx, &warned), "widgets",
		rest.DefaultUpdatedObjectInfo(changed), nil, nil, false, &metav1.UpdateOptions{DryRun: s.dryRun})
	return warned, err
}

// breaking makes the size a number, and takes away what expects a text.
var breaking = []string{"size: string", "size: 'integer | maximum=9'", `"${schema.spec.size}"`, "x"}

func TestBreakingEditIsRefusedByField(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.holders.clusters = []logicalcluster.Name{"consumer1"}
	_, err := s.edit(t, false, breaking...)
	if !apierrors.IsInvalid(err) {
		t.Fatalf("%v, want Invalid", err)
	}
	var fields []string
	for _, cause := range causes(err) {
		fields = append(fields, cause.Field)
	}
	if got := strings.Join(fields, " "); got != "spec.schema.spec.size metadata.annotations["+v1alpha1.AnnotationAllowBreaking+"]" {
		t.Errorf("refused for %s", got)
	}
	if s.get(t).Status.ObservedSpecHash != s.served(t).SpecHash {
		t.Error("a refused edit has had an effect")
	}
}

func TestTakingOverTheStateIsBreaking(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.holders.clusters = []logicalcluster.Name{"consumer1"}
	takeOver := []string{"kind: Widget,", "kind: Widget, status: {state: '${config.data.size}'},"}
	if _, err := s.edit(t, false, takeOver...); !strings.Contains(fmt.Sprint(err), "spec.schema.status.state: Forbidden") {
		t.Errorf("taking it over: %v", err)
	}
	if _, err := s.edit(t, true, takeOver...); err != nil {
		t.Fatal(err)
	}
	if _, err := s.edit(t, false); !strings.Contains(fmt.Sprint(err), "spec.schema.status.state: Forbidden") {
		t.Errorf("giving it back: %v", err)
	}
}

var (
	errNotServedYet = fmt.Errorf("at https://kcp.internal: %w", apierrors.NewNotFound(schema.GroupResource{Resource: "apibindings"}, ""))
	betaDown        = &kcp.ShardError{Shard: "beta", Err: kcp.ErrShardDown}
)

func TestBreakingEditIsToBeRepeatedWhileNobodyKnowsWhoHasBound(t *testing.T) {
	t.Parallel()
	for says, failure := range map[string]error{"kcp can't tell yet": errNotServedYet, `shard "beta" does not answer`: betaDown} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			s.create(t, sized)
			s.holders.failures = []error{failure}
			_, err := s.edit(t, false, breaking...)
			if _, retries := apierrors.SuggestsClientDelay(err); !apierrors.IsServiceUnavailable(err) || !retries {
				t.Fatalf("%v, want 503 with Retry-After", err)
			}
			for _, part := range []string{says, "spec.schema.spec.size", v1alpha1.AnnotationAllowBreaking} {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%q lacks %q", err, part)
				}
			}
			if strings.Contains(err.Error(), "kcp.internal") {
				t.Errorf("%q has an address of kcp", err)
			}
			s.holders.failures = nil
			if _, err := s.edit(t, false, breaking...); err != nil {
				t.Errorf("once kcp knows that nobody has bound it: %v", err)
			}
		})
	}
}

func TestBreakingEditIsAllowedWhereNobodyReliesOnTheSchemaOrTheAuthorSaysSo(t *testing.T) {
	for name, test := range map[string]struct {
		holders   holders
		instances int
		annotate  bool
		refused   bool
	}{
		"nobody has bound it":          {},
		"bound":                        {holders: holders{clusters: []logicalcluster.Name{"c"}}, refused: true},
		"bound and annotated":          {holders: holders{clusters: []logicalcluster.Name{"c"}}, annotate: true},
		"instances of who has unbound": {instances: 1, refused: true},
		"kcp tells a moment later":     {holders: holders{failures: []error{errNotServedYet, nil}}},
		"instances and no answer":      {holders: holders{failures: []error{errNotServedYet}}, instances: 1, refused: true},
		"bound on a shard that is up":  {holders: holders{failures: []error{betaDown}, clusters: []logicalcluster.Name{"c"}}, refused: true},
		"no answer and annotated":      {holders: holders{failures: []error{betaDown}}, annotate: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.create(t, sized)
			for range test.instances {
				s.addInstance(t)
			}
			s.holders = test.holders
			warned, err := s.edit(t, test.annotate, breaking...)
			if refused := apierrors.IsInvalid(err); refused != test.refused || err != nil && !refused {
				t.Errorf("%v, want refused: %v", err, test.refused)
			}
			if test.annotate != (len(warned) == 1 && strings.Contains(warned[0], "spec.schema.spec.size")) {
				t.Errorf("warned of %q", warned)
			}
		})
	}
}

func TestBreakingEditThatDoesNotCompileIsRefusedForBoth(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.holders.clusters = []logicalcluster.Name{"consumer1"}
	_, err := s.edit(t, false, "size: string", "size: integer")
	var fields []string
	for _, cause := range causes(err) {
		fields = append(fields, cause.Field)
	}
	for _, want := range []string{"spec.resources[0].template.data.size", "spec.schema.spec.size"} {
		if !slices.Contains(fields, want) {
			t.Errorf("refused for %v, want %s among them", fields, want)
		}
	}
}

func TestEditThatBreaksNothingIsNobodysBusiness(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.holders.failures = []error{betaDown}
	for name, replace := range map[string][]string{
		"a field more":          {"size: string", "size: string, count: integer"},
		"another child":         {`"${schema.spec.size}"`, "x"},
		"a status field more":   {"size: string}", "size: string}, status: {shown: '${config.metadata.name}'}"},
		"a default for a field": {"size: string", "size: 'string | required=true default=x'"},
	} {
		if warned, err := s.edit(t, false, replace...); err != nil || len(warned) > 0 {
			t.Errorf("%s: %v, %v", name, err, warned)
		}
		if _, err := s.edit(t, true); err != nil { // back
			t.Fatal(err)
		}
	}
}

// TestBreakingEditIsRefusedAlsoIfTheBlueprintIsNotServed: what the author has written of the spec is known all the same.
func TestBreakingEditIsRefusedAlsoIfTheBlueprintIsNotServed(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.catalog.Remove(export) // as after a restart, at which it has not compiled
	s.catalog.Expect(export, "widgets")
	s.holders.clusters = []logicalcluster.Name{"consumer1"}
	if _, err := s.edit(t, false, breaking...); !apierrors.IsInvalid(err) {
		t.Errorf("%v, want Invalid", err)
	}
}

func causes(err error) []metav1.StatusCause {
	status, ok := err.(apierrors.APIStatus)
	if !ok || status.Status().Details == nil {
		return nil
	}
	return status.Status().Details.Causes
}

func (*holders) PathOf(logicalcluster.Name) (path logicalcluster.Path, known bool) { return path, true }
