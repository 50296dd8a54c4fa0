package compose_test

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// tries is a user's update, which has only the consents in the instance's annotations. If it is rejected or previewed, the instance stays as
// it was. adjust may be nil.
func (f *fixture) tries(edit func(), adjust func(*compose.Request)) (*compose.Result, error) {
	f.Helper()
	before := f.store.get()
	edit()
	request := f.request()
	request.Before, request.Admission, request.Stored, request.Consent = before, true, true, consent.Take(request.Instance, before)
	if adjust != nil {
		adjust(&request)
	}
	admitted, err := f.composer.Preflight(f.Context(), request)
	if err != nil || request.DryRun {
		f.store.put(before)
		return admitted, err
	}
	f.store.put(admitted.Instance)
	f.settle()
	return admitted, nil
}

func previewing(request *compose.Request) { request.DryRun, request.Changes = true, true }

var offeredConsent = regexp.MustCompile(`allow-data-loss to "([^"]+)"`)

// asksForConsent returns the value that a rejection offers.
func (f *fixture) asksForConsent(err error, names string) string {
	f.Helper()
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), names) || strings.Contains(err.Error(), "immutable") {
		f.Fatalf("got %v, want 403 with %q", err, names)
	}
	return offeredConsent.FindStringSubmatch(err.Error())[1]
}

func TestAnEditDeletesDataOnlyWithAConsentThatCountsOnce(t *testing.T) {
	f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
	f.annotateInstance(v1alpha1.AnnotationProtected, "true")
	f.write()
	drop := func() { f.change(map[string]any{"parts": "settings"}) }
	add := func() { f.userWrites(map[string]any{"parts": "settings,disk"}) }
	dropWith := func(key, value string) error {
		_, err := f.tries(func() { drop(); f.annotateInstance(key, value) }, nil)
		return err
	}
	_, err := f.tries(drop, nil)
	tied := f.asksForConsent(err, `ConfigMap disk (resource "disk")`)

	f.annotateInstance(v1alpha1.AnnotationAllowDataLoss, tied) // beforehand
	_, err = f.tries(drop, nil)
	f.succeeds(err)
	f.expectConsumers("settings")
	add()
	_, err = f.tries(drop, nil)
	f.asksForConsent(err, "for another change")

	f.succeeds(dropWith(v1alpha1.AnnotationAllowDataLoss, "disk"))
	add()
	f.asksForConsent(dropWith(v1alpha1.AnnotationAllowDataLoss, "disk"), `"disk" is from an earlier write`)
	f.succeeds(dropWith(v1alpha1.AnnotationAllowDataLossOnce, "disk"))
	f.expectConsumers("settings")
}

func TestAMemberOfAWaitingCollectionNeedsAConsentAndIsShown(t *testing.T) {
	f := newFixture(t, strings.Replace(behindAnApp, "NAME", "part", 1), map[string]any{"version": "1", "disk": true})
	f.create(f.consumerNamespace, "mode")
	f.write()
	drop := func() { f.change(map[string]any{"version": "2", "disk": false}) }
	_, err := f.tries(drop, nil)
	tied := f.asksForConsent(err, "ConfigMap disk")
	preview, err := f.tries(drop, previewing)
	f.succeeds(err)
	last := preview.Changes.Children[len(preview.Changes.Children)-1]
	if last.Action != v1alpha1.ActionDelete || last.Name != "disk" || !strings.Contains(last.Message, "with its data") || consent.Asked(preview.Instance) != tied {
		t.Errorf("the preview has %+v", preview.Changes.Children)
	}
}

func TestDataThatAPolicyKeepsNeedsNoConsent(t *testing.T) {
	f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Orphan")
	f.write()
	_, err := f.tries(func() { f.change(map[string]any{"parts": "settings"}) }, nil)
	f.succeeds(err)
	f.expectConsumers("disk", "settings")
}

func TestANestedInstanceAsksItsParentAndTakesNoConsentItself(t *testing.T) {
	f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
	f.store.instance.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
	f.write()
	drop := func() { f.change(map[string]any{"parts": "settings"}) }
	tried, err := f.tries(func() { drop(); f.annotateInstance(v1alpha1.AnnotationDesiredHash, "changed") }, func(r *compose.Request) { r.DryRun = true })
	f.succeeds(err)
	if consent.Word(consent.Asked(tried.Instance)) != "disk" {
		t.Errorf("its parent's dry run is not told of the loss")
	}
	_, err = f.tries(func() { drop(); f.annotateInstance(v1alpha1.AnnotationAllowDataLoss, "disk") }, nil)
	f.succeeds(err)
	f.expectOrphaned("disk", v1alpha1.CauseNoConsent)
}

// revises tries a second revision, as a rollout does. It says whether the instance would be skipped.
func (f *fixture) revises(blueprint string, allowed ...string) (isSkipped bool) {
	f.Helper()
	request := f.request()
	request.Program, request.Stored = f.compile(blueprint), true
	request.Program.Revision, request.Program.AllowDataLoss = 2, map[string]int64{}
	for _, id := range allowed {
		request.Program.AllowDataLoss[id] = 2
	}
	_, err := f.composer.Preflight(f.Context(), request)
	if rejected, is := errors.AsType[*compose.Rejection](err); is && rejected.Local && apierrors.HasStatusCause(err, v1alpha1.CauseTypeKeepsData) {
		return true
	}
	f.succeeds(err)
	return false
}

func TestARevisionSkipsAnInstanceWhoseProtectedDataItWouldTake(t *testing.T) {
	renamed := strings.Replace(optionalData, "{name: disk}", "{name: other}", 1)
	harmless := strings.Replace(optionalData, "{name: disk}", "{name: disk, labels: {a: b}}", 1)
	f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
	f.write()
	if f.revises(renamed, "disk") {
		t.Error("an instance without a protection is skipped")
	}
	f.annotateInstance(v1alpha1.AnnotationProtected, "true")
	if !f.revises(renamed, "disk") || !f.revises(renamed) || f.revises(harmless, "disk") {
		t.Error("a protected instance must skip the rename, with and without a consent, and nothing else")
	}
	f.store.instance.SetLabels(map[string]string{v1alpha1.LabelInstanceUID: "parent"})
	for _, cause := range []v1alpha1.Cause{v1alpha1.CauseRevisionChanged, v1alpha1.CauseDataLossAllowed} {
		if _, err := f.parentWrites(cause, map[string]any{"parts": "settings"}); !apierrors.HasStatusCause(err, v1alpha1.CauseTypeKeepsData) {
			t.Errorf("a parent's revision with the cause %s: %v", cause, err)
		}
	}
}

func TestARevisionRepeatsARunThatNothingWaitsForOnlyWithAConsent(t *testing.T) {
	awaited := migration(runOnce)
	alone, _, _ := strings.Cut(awaited, "\n  - id: app")
	for name, c := range map[string]struct {
		blueprint string
		asks      bool
	}{
		"a restore":             {alone, true},
		"a migration":           {awaited, false},
		"declared without data": {strings.Replace(alone, "id: job,", "id: job, holdsData: false,", 1), false},
	} {
		edited := strings.Replace(c.blueprint, "name: run,", "name: again,", 1)
		f := newFixture(t, c.blueprint, map[string]any{"value": "one"})
		f.write()
		if f.revises(edited) {
			t.Errorf("%s: a run that has not ended keeps the revision away", name)
		}
		f.patchChild("job", succeeded, "status")
		f.apply()
		if f.revises(edited) != c.asks {
			t.Errorf("%s: without a consent, it must be skipped: %t", name, c.asks)
		}
		if f.revises(edited, "job") || f.revises(c.blueprint) {
			t.Errorf("%s: it is skipped with a consent, or without a change", name)
		}
		f.annotateInstance(v1alpha1.AnnotationProtected, "true")
		if f.revises(edited, "job") != c.asks {
			t.Errorf("%s: a protected instance must be skipped: %t", name, c.asks)
		}
	}
}

func TestAProvidersConsentYieldsToThePolicyOfAParent(t *testing.T) {
	f := newFixture(t, optionalData, map[string]any{"parts": "settings,disk"})
	f.annotateInstance(v1alpha1.AnnotationInstanceKept, "true")
	f.write()
	f.program = f.compile(strings.Replace(optionalData, "{name: disk}", "{name: other}", 1))
	f.program.Revision, f.program.AllowDataLoss = 2, map[string]int64{"disk": 2}
	f.settle()
	f.expectConsumers("disk", "other", "settings")
}
