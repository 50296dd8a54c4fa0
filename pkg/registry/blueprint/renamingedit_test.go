package blueprint_test

import (
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// startBoundPipeline has a pipeline without a composite, which a consumer has bound.
func startBoundPipeline(t *testing.T) *setup {
	t.Helper()
	s := start(t)
	s.functions = functions{"one", "two"}
	s.create(t, piped)
	s.holders.clusters = []logicalcluster.Name{"consumer1"}
	return s
}

func (s *setup) addComposite(t *testing.T, allowsBreaking bool) error {
	t.Helper()
	_, err := s.edit(t, allowsBreaking, sized, strings.Replace(piped, "  pipeline:\n", "  pipeline:\n    composite: {}\n", 1))
	return err
}

func TestAnEditThatRenamesCompositesNeedsANewBlueprint(t *testing.T) {
	for request, isPlan := range map[string]bool{"plan": true, "apply": false} {
		t.Run(request, func(t *testing.T) {
			s := startBoundPipeline(t)
			s.addInstance(t)
			if isPlan {
				s.ctx, s.dryRun = registry.AskingForChanges(s.ctx), []string{metav1.DryRunAll}
			}
			err := s.addComposite(t, true)
			if found := causes(err); !apierrors.IsInvalid(err) || len(found) != 1 || found[0].Field != "spec.pipeline.composite" ||
				!strings.Contains(found[0].Message, "new blueprint") {
				t.Errorf("%v, want Invalid for the composite, with advice", err)
			}
		})
	}
}

func TestRenamingWithoutInstancesNeedsConsentAndEndsTheChoiceOfEarlierRevisions(t *testing.T) {
	s := startBoundPipeline(t)
	err := s.addComposite(t, false)
	if found := causes(err); !apierrors.IsInvalid(err) || len(found) != 2 || found[0].Field != "spec.pipeline.composite" ||
		!strings.Contains(found[1].Field, v1alpha1.AnnotationAllowBreaking) {
		t.Fatalf("%v, want Invalid for the composite and the annotation", err)
	}
	if err := s.addComposite(t, true); err != nil {
		t.Fatal(err)
	}

	createPinned := func(revision string) error {
		widget := object(t, "{apiVersion: example.org/v1, kind: Widget, metadata: {name: pinned, namespace: default}}")
		widget.SetAnnotations(map[string]string{v1alpha1.AnnotationGraphRevision: revision})
		served, _ := s.catalog.Lookup(export)
		ctx := genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), "consumer1"), "default")
		_, err := served.Storage["widgets"].(rest.Creater).Create(ctx, widget, nil, &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}
	if err := createPinned("1"); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "choose a later revision") {
		t.Errorf("an instance of the earlier revision: %v", err)
	}
	if err := createPinned("2"); err != nil {
		t.Errorf("an instance of the newest revision: %v", err)
	}
}
