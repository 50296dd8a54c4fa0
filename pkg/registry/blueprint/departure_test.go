package blueprint_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// absentProvider is a workspace that krop can't enter any more.
type absentProvider struct {
	*publisher
	isProven bool
}

func (absentProvider) IsAbsent(context.Context, logicalcluster.Name) bool  { return true }
func (a absentProvider) HasLeft(context.Context, logicalcluster.Name) bool { return a.isProven }

func TestTheBlueprintOfAnAbsentProviderOnlyGoesEmptyProvenAndExpired(t *testing.T) {
	s := start(t)
	s.create(t, widgets)
	instances := s.addInstance(t)
	s.publisher.err = errors.New("access denied")
	config := s.main.Config
	reconcile := func(isProven bool, grace time.Duration) error {
		config.Publisher, config.GracePeriod = absentProvider{s.publisher, isProven}, grace
		s.main, s.reconciler = blueprint.New(config)
		return s.ensure(t)
	}
	wantKept := func(err error, why v1alpha1.Kept) {
		t.Helper()
		record := config.Orphans.Get(orphan.ID{Export: export})
		if !errors.Is(err, s.publisher.err) || record == nil || record.Spec.Kept != why || s.get(t).DeletionTimestamp != nil {
			t.Fatalf("got %v and the record %+v, want an orphan that is kept as %q", err, record, why)
		}
	}

	wantKept(reconcile(true, 0), v1alpha1.KeptNotEmpty)
	left, err := instances.List(t.Context())
	if err != nil || len(left) != 1 || left[0].GetDeletionTimestamp() != nil {
		t.Fatalf("the instances are %v, %v", left, err)
	}
	if err := errors.Join(instances.Finalize(t.Context(), &left[0]), instances.Delete(t.Context(), registry.KeyOf(export, &left[0]))); err != nil {
		t.Fatal(err)
	}
	wantKept(reconcile(false, 0), v1alpha1.KeptUnproven)
	wantKept(reconcile(true, time.Hour), "")

	if err := reconcile(true, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := s.main.Records().Get(t.Context(), key); !apierrors.IsNotFound(err) {
		t.Errorf("after the grace period: %v, want NotFound", err)
	}
}

// The instances expire for as long as the blueprint's record exists.
func TestAProviderThatBindsAgainEndsItsAbsenceEvenIfPublishingFails(t *testing.T) {
	s := start(t)
	s.create(t, widgets)
	s.publisher.err = errors.New("access denied")
	ledger := s.main.Orphans
	if _, _, err := ledger.Review(t.Context(), orphan.Of(export, "widgets"), deletion.Facts{Cause: v1alpha1.CauseProviderAbsent}, time.Hour); err != nil {
		t.Fatal(err)
	}
	for _, s.holders.clusters = range [][]logicalcluster.Name{nil, {provider}} {
		err := s.ensure(t)
		if isAbsent := ledger.Get(orphan.ID{Export: export}) != nil; !errors.Is(err, s.publisher.err) || isAbsent != (s.holders.clusters == nil) {
			t.Errorf("with bindings in %v: got %v, and the provider is absent: %t", s.holders.clusters, err, isAbsent)
		}
	}
}
