package compose_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
)

const (
	// Of these Secrets, the disk needs only copy and pass: flat is neither generated nor copied, idle is not read, and from is elsewhere.
	secretsOfDisk = `
  - {id: from, holdsData: false, generate: {key: {}}, template: {apiVersion: v1, kind: Secret, metadata: {name: from}}}
  - {id: copy, target: provider, includeWhen: ['${schema.spec.value != "off"}'],
      template: {apiVersion: v1, kind: Secret, metadata: {namespace: PROVIDER, name: copy}, data: "${from.data}"}}
  - {id: pass, target: provider, generate: {key: {}}, template: {apiVersion: v1, kind: Secret, metadata: {namespace: PROVIDER, name: pass}}}
  - {id: flat, target: provider, template: {apiVersion: v1, kind: Secret, metadata: {namespace: PROVIDER, name: flat}}}
  - {id: idle, target: provider, template: {apiVersion: v1, kind: Secret, metadata: {namespace: PROVIDER, name: idle}, data: "${from.data}"}}`
	diskWithSecrets = `
  - {id: disk, target: provider, holdsData: true, includeWhen: ['${schema.spec.value != "dropped"}'],
      template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: PROVIDER, name: disk},
        data: {names: "${copy.metadata.name} ${pass.metadata.name} ${flat.metadata.name} ${from.metadata.name}"}}}`
)

func diskWith(field string) string {
	return secretsOfDisk + strings.Replace(diskWithSecrets, "holdsData: true,", "holdsData: true, "+field+",", 1)
}

func (f *fixture) secretsIn(namespace string) []corev1.Secret {
	f.Helper()
	list, err := f.client.CoreV1().Secrets(namespace).List(f.Context(), metav1.ListOptions{})
	f.succeeds(err)
	return list.Items
}

// expectSecrets compares the provider's Secrets, and whether they are released or retained.
func (f *fixture) expectSecrets(want string) {
	f.Helper()
	var got []string
	for _, secret := range f.secretsIn(f.providerNamespace) {
		state := ""
		switch {
		case secret.Annotations[v1alpha1.AnnotationRetained] != "":
			state = ":retained"
		case secret.Labels[v1alpha1.LabelInstanceUID] == "":
			state = ":released"
		}
		got = append(got, secret.Name[:4]+state)
	}
	if strings.Join(got, " ") != want {
		f.Errorf("the Secrets are %q, want %q", got, want)
	}
}

func (f *fixture) changeValue(value string) {
	f.Helper()
	before := f.store.get()
	f.change(map[string]any{"value": value})
	request := f.request()
	request.Before = before
	result, err := f.composer.Preflight(f.Context(), request)
	f.succeeds(err)
	f.store.put(result.Instance)
	f.succeeds(f.prune().Err)
}

func failStep(c *v1alpha1.Composition) {
	c.BeforeDeletion = &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionFailed, Message: "it has failed"}
}

func TestKeptDataKeepsItsSecretsWhenTheInstanceIsDeleted(t *testing.T) {
	hold := func(f *fixture) { f.editComposition(func(c *v1alpha1.Composition) { c.Hold = "token" }) }
	retain := func(f *fixture) { f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Retain") }
	for name, c := range map[string]struct {
		resources     string
		keep          func(*fixture)
		data, secrets string
	}{
		"nothing keeps it":    {secretsOfDisk + diskWithSecrets, func(*fixture) {}, "", ""},
		"the data policy":     {secretsOfDisk + diskWithSecrets, retain, "disk", "copy:released pass:retained"},
		"the author's Retain": {diskWith("deletionPolicy: Retain"), func(*fixture) {}, "disk", "copy:released pass:retained"},
		"the author's Orphan": {diskWith("deletionPolicy: Orphan"), func(*fixture) {}, "disk", "copy:released pass:released"},
		"a failed step":       {secretsOfDisk + diskWithSecrets, func(f *fixture) { f.editComposition(failStep) }, "disk", "copy pass"},
		"a hold":              {secretsOfDisk + diskWithSecrets, hold, "disk", "copy pass"},
		"a hold and a policy": {diskWith("deletionPolicy: Retain"), hold, "disk", "copy pass"},
		"a hold, and the Secret has a policy": {
			strings.Replace(secretsOfDisk, "id: copy,", "id: copy, deletionPolicy: Retain,", 1) + diskWithSecrets, hold, "disk", "copy:retained pass",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := withSteps(t, c.resources)
			c.keep(f)
			f.beginDeletion()
			f.expectLeft(c.data)
			f.expectSecrets(c.secrets)
			if left := f.secretsIn(f.consumerNamespace); len(left) > 0 {
				t.Errorf("%s stays on another plane", left[0].Name)
			}
		})
	}
}

func TestANewInstanceTakesBackTheSecretsOfReleasedData(t *testing.T) {
	f := withSteps(t, diskWith("deletionPolicy: Orphan"))
	passwordOf := func() string {
		secrets := f.secretsIn(f.providerNamespace)
		return string(secrets[slices.IndexFunc(secrets, func(s corev1.Secret) bool { return s.Name[:4] == "pass" })].Data["key"])
	}
	before, next := passwordOf(), f.store.get()
	f.beginDeletion()
	f.expectLeft("disk")

	delete(next.Object, "status")
	next.SetUID("next-" + next.GetUID()[5:])
	f.store.put(next)
	f.write()
	f.expectSecrets("copy flat idle pass")
	if passwordOf() != before || f.holdToken() != "" {
		t.Errorf("the password has changed, or the instance has the hold %q", f.holdToken())
	}
}

func TestAnOrphanOfALivingInstanceKeepsItsSecretUntilItIsGone(t *testing.T) {
	f := withSteps(t, secretsOfDisk+diskWithSecrets)
	f.changeValue("off")
	f.succeeds(f.prune().Err)
	f.expectSecrets("copy flat idle pass")
	if row := rows(t, f.store.get())["copy"][0]; row.State != v1alpha1.StateOrphaned || row.HoldsData != v1alpha1.DataNone {
		t.Errorf("got %+v, want an orphan without data", row)
	}

	disks, disk := f.live("disk")
	f.succeeds(disks.Delete(f.Context(), disk.GetName(), metav1.DeleteOptions{}))
	f.succeeds(f.prune().Err)
	f.expectSecrets("flat idle pass")
}

func TestDataThatStaysInItsInstanceDoesNotKeepADroppedSecret(t *testing.T) {
	f := withSteps(t, strings.Replace(diskWith("deletionPolicy: Retain, optional: [copy]"), "${copy.metadata.name}", "${copy.?metadata.name.orValue('')}", 1))
	f.changeValue("off")
	f.expectSecrets("flat idle pass")
}

func TestSecretsRememberDataThatWasReleasedEarlier(t *testing.T) {
	f := withSteps(t, diskWith("deletionPolicy: Orphan"))
	f.changeValue("dropped")
	f.write()
	f.expectSecrets("copy flat idle pass")
	f.beginDeletion()
	f.expectLeft("disk")
	f.expectSecrets("copy:released pass:released")
}

func TestAnOrphanThatNoStepHasSavedKeepsItsSecretsAcrossPassesWithoutAHold(t *testing.T) {
	const slow = `
  - {id: slow, target: provider, template: {apiVersion: v1, kind: ConfigMap,
      metadata: {namespace: PROVIDER, name: slow, finalizers: [example.org/wait]}, data: {of: "${pass.metadata.name}"}}}`
	f := withSteps(t, secretsOfDisk+diskWithSecrets+slow)
	f.changeValue("off")
	f.editComposition(func(c *v1alpha1.Composition) {
		c.BeforeDeletion = &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionSucceeded}
	})
	f.beginDeletion()
	if f.teardown() || f.holdToken() != "" {
		t.Fatalf("the deletion has not waited, or has the hold %q", f.holdToken())
	}
	client, object := f.live("slow")
	object.SetFinalizers(nil)
	_, err := client.Update(f.Context(), object, metav1.UpdateOptions{})
	f.succeeds(err)
	f.expectLeft("disk")
	f.expectSecrets("copy pass")
}

func TestAnAbsentInstanceDoesNotLoseTheSecretsOfItsData(t *testing.T) {
	f := withSteps(t, secretsOfDisk+diskWithSecrets)
	var children []v1alpha1.ComposedResource
	for _, id := range []string{"copy", "flat", "idle"} {
		children = append(children, rows(t, f.store.get())[id]...)
	}
	_, err := f.composer.Expire(f.Context(), f.request(), children, deletion.Facts{Cause: v1alpha1.CauseBindingAbsent, Expired: true}, f.store)
	f.succeeds(err)
	f.expectSecrets("copy pass")
}

func TestAnUnlistedChildKeepsTheSecretsThatItMayRead(t *testing.T) {
	f := withSteps(t, secretsOfDisk+diskWithSecrets)
	request := f.request()
	newer := rows(t, request.Instance)["disk"][0].Key()
	newer.Name = "newer"
	request.Unlisted = []v1alpha1.ObjectKey{newer}
	_, _, err := f.composer.Teardown(f.Context(), request, f.store)
	f.succeeds(err)
	f.expectSecrets("copy pass")
}

func TestTheBindingDoesNotOwnTheSecretsOfRetainedData(t *testing.T) {
	inWorkspace := strings.NewReplacer("target: provider,", "", "namespace: PROVIDER,", "").Replace(secretsOfDisk + diskWithSecrets)
	f := newFixture(t, only(inWorkspace), map[string]any{"value": "on"})
	f.composer = compose.New(f.planes, &bindings{names: []string{"binding"}})
	f.annotateInstance(v1alpha1.AnnotationDataPolicy, "Retain")
	f.write()
	expectOwned := func(want string) {
		t.Helper()
		var owned []string
		for _, secret := range f.secretsIn(f.consumerNamespace) {
			if len(secret.OwnerReferences) > 0 {
				owned = append(owned, secret.Name)
			}
		}
		if strings.Join(owned, " ") != want {
			t.Errorf("the binding owns %q, want %q", owned, want)
		}
	}
	expectOwned("flat idle")
	f.succeeds(f.annotateAndMark(v1alpha1.AnnotationDataPolicy, "Delete"))
	expectOwned("copy flat from idle pass")
	f.succeeds(f.annotateAndMark(v1alpha1.AnnotationDataPolicy, "Retain"))
	expectOwned("flat idle")
}
