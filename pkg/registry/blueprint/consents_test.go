package blueprint_test

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// annotating adds annotations to the replacements of an edit.
func annotating(annotations string, replace ...string) []string {
	return append([]string{"{name: widgets}", "{name: widgets, annotations: {" + annotations + "}}"}, replace...)
}

func TestAConsentToBreakHoldsForOneWrite(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.addInstance(t)
	if _, err := s.edit(t, false, annotating(v1alpha1.AnnotationAllowBreakingOnce+`: "yes"`)...); !apierrors.IsInvalid(err) {
		t.Errorf("another value than true: %v, want 422", err)
	}
	s.mustEdit(t, annotating(v1alpha1.AnnotationAllowBreakingOnce+`: "true"`, breaking...)...)
	if stored := s.stored(t).GetAnnotations(); stored[v1alpha1.AnnotationAllowBreakingOnce] != "" {
		t.Errorf("the consent is stored: %v", stored)
	}
	if _, err := s.edit(t, false); !apierrors.IsInvalid(err) {
		t.Errorf("the next breaking edit: %v, want 422", err)
	}
}

func TestAConsentToLoseDataReachesOnlyTheRevisionOfItsWrite(t *testing.T) {
	const paused = v1alpha1.AnnotationPaused + `: "true"`
	s := start(t)
	s.create(t, strings.Replace(sized, "id: config", "id: config\n    holdsData: true", 1))
	s.withStatus(t, map[string]any{"graphRevision": int64(1), "resources": []any{map[string]any{
		"id": "config", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": "a", "uid": "1", "state": "Ready",
	}}})
	s.mustEdit(t, annotating(paused+", "+v1alpha1.AnnotationAllowDataLossOnce+": config", "{name: a}", "{name: b}")...)
	if stored := s.stored(t).GetAnnotations(); stored[v1alpha1.AnnotationAllowDataLossOnce] != "" {
		t.Errorf("the consent is stored: %v", stored)
	}
	if _, err := s.edit(t, false, annotating(paused, "{name: a}", "{name: c}")...); !apierrors.IsInvalid(err) {
		t.Errorf("another edit: %v, want 422", err)
	}
	s.mustRestart(t)
	s.mustEdit(t, "{name: a}", "{name: b}")
	if got, left := s.served(t).AllowDataLoss, s.get(t).Status.PendingDataLoss; !maps.Equal(got, map[string]int64{"config": 2}) || len(left) > 0 {
		t.Errorf("after the pause, the revision allows %v, and the blueprint %v", got, left)
	}
}

var offered = regexp.MustCompile(`set the annotation \S+ to "([^"]+)"`)

func offeredBy(t *testing.T, err error) string {
	t.Helper()
	value := offered.FindStringSubmatch(fmt.Sprint(err))
	if !apierrors.IsInvalid(err) || value == nil {
		t.Fatalf("got %v, want 422 with a consent", err)
	}
	return value[1]
}

func TestAConsentToBreakThatStaysInTheFileCoversOneChange(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.addInstance(t)
	left := v1alpha1.AnnotationAllowBreaking + `: "true"`
	s.mustEdit(t, annotating(left)...)
	_, err := s.edit(t, false, annotating(left, breaking...)...)
	tied := v1alpha1.AnnotationAllowBreaking + ": " + offeredBy(t, err)
	s.mustEdit(t, annotating(tied)...) // beforehand
	s.mustEdit(t, annotating(tied, breaking...)...)
	s.mustEdit(t, annotating(tied+", "+v1alpha1.AnnotationAllowBreakingOnce+`: "true"`)...)
	_, err = s.edit(t, false, annotating(tied, breaking...)...)
	offeredBy(t, err) // the same edit is another change now
}

func TestAConsentToLoseDataThatStaysInTheFileReachesNoLaterRevision(t *testing.T) {
	s := start(t)
	holding := []string{"id: config", "id: config\n    holdsData: true"}
	s.create(t, strings.Replace(sized, holding[0], holding[1], 1))
	s.withStatus(t, map[string]any{"graphRevision": int64(1), "resources": []any{map[string]any{
		"id": "config", "target": "consumer", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "name": "a", "uid": "1", "state": "Ready",
	}}})
	left := v1alpha1.AnnotationAllowDataLoss + ": config"
	s.mustEdit(t, annotating(left, holding...)...)
	_, err := s.edit(t, false, annotating(left, "{name: a}", "{name: b}")...)
	tied := v1alpha1.AnnotationAllowDataLoss + ": " + offeredBy(t, err)
	s.mustEdit(t, annotating(tied, "{name: a}", "{name: b}")...)
	// The instance still has the first revision, as a protected one would. That makes no later edit ask again.
	s.mustEdit(t, annotating(tied, "{name: a}", "{name: c}")...)
	if got := s.served(t); got.Revision != 3 || !maps.Equal(got.AllowDataLoss, map[string]int64{"config": 2}) {
		t.Errorf("revision %d allows %v", got.Revision, got.AllowDataLoss)
	}
}
