package orphantext_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/orphantext"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func tableOf(t *testing.T, orphan v1alpha1.Orphan) string {
	t.Helper()
	var out strings.Builder
	if err := (orphantext.Table{Now: now}).Write(&out, []v1alpha1.Orphan{orphan}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTableSaysHowLongAnOrphanIsKept(t *testing.T) {
	later, earlier := &metav1.Time{Time: now.Add(20 * time.Hour)}, &metav1.Time{Time: now.Add(-time.Hour)}
	for want, orphan := range map[string]v1alpha1.Orphan{
		"  for another 20h":              {Spec: v1alpha1.OrphanSpec{DeleteAfter: later}},
		"no longer: it is being deleted": {Spec: v1alpha1.OrphanSpec{DeleteAfter: earlier}},
		"it is protected":                {Spec: v1alpha1.OrphanSpec{Kept: v1alpha1.KeptProtected}},
		"it holds data":                  {Spec: v1alpha1.OrphanSpec{Kept: v1alpha1.KeptData, DeleteAfter: earlier}},
		"without data for another 20h":   {Spec: v1alpha1.OrphanSpec{Kept: v1alpha1.KeptData, DeleteAfter: later}},
		"OfANewerKrop":                   {Spec: v1alpha1.OrphanSpec{Kept: "OfANewerKrop"}},
		"with data needs it":             {ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: earlier}, Spec: v1alpha1.OrphanSpec{Kept: "NeededByData"}},
		"being deleted":                  {ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: earlier}, Spec: v1alpha1.OrphanSpec{Kept: v1alpha1.KeptData}},
	} {
		if text := tableOf(t, orphan); !strings.HasSuffix(text, want+"\n") {
			t.Errorf("want %q at the end of\n%s", want, text)
		}
	}
}

func TestOnlySecretsOfTheSameInstanceAndPlaneMayGoWithData(t *testing.T) {
	orphan := func(name, resource string, instance types.UID, target v1alpha1.Target) v1alpha1.Orphan {
		return v1alpha1.Orphan{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.OrphanSpec{
			Kept: v1alpha1.KeptData, Instance: &v1alpha1.OrphanInstance{UID: instance},
			Child: &v1alpha1.OrphanChild{APIVersion: "v1", Resource: resource, Target: target},
		}}
	}
	all := []v1alpha1.Orphan{
		orphan("disk", "persistentvolumeclaims", "a", v1alpha1.TargetHost), orphan("password", "secrets", "a", v1alpha1.TargetHost),
		orphan("other-disk", "persistentvolumeclaims", "a", v1alpha1.TargetHost), orphan("elsewhere", "secrets", "a", v1alpha1.TargetProvider),
		orphan("foreign", "secrets", "b", v1alpha1.TargetHost), {ObjectMeta: metav1.ObjectMeta{Name: "blueprint"}},
	}
	if got := orphantext.Companions(all[:1], all); len(got) != 1 || got[0].Name != "password" {
		t.Errorf("with the disk go %v, want its password", got)
	}
	for _, chosen := range [][]v1alpha1.Orphan{all[:2], all[1:2]} {
		if got := orphantext.Companions(chosen, all); len(got) != 0 {
			t.Errorf("with %v go %v, want none", chosen, got)
		}
	}
}

func TestAChildThatAPolicyKeepsIsNotSaidToGo(t *testing.T) {
	child := &v1alpha1.OrphanChild{Target: v1alpha1.TargetHost, Kind: "PersistentVolumeClaim", Name: "dumps", DeletionPolicy: v1alpha1.DeletionOrphan}
	const want = "only the record of PersistentVolumeClaim dumps on the host. The object is released and stays, since its policy is Orphan"
	if got := orphantext.Extent(v1alpha1.OrphanSpec{Child: child}); got != want {
		t.Errorf("got %q", got)
	}
}

func TestNamesCannotForgeLines(t *testing.T) {
	spec := v1alpha1.OrphanSpec{Instance: &v1alpha1.OrphanInstance{Name: "a\nforged\x1b[2J"}}
	for _, text := range []string{tableOf(t, v1alpha1.Orphan{Spec: spec}), orphantext.Extent(spec)} {
		if !strings.Contains(text, `a\nforged\x1b[2J`) {
			t.Errorf("the name is not escaped in %q", text)
		}
	}
}

func TestQuotesStayAsTheyAre(t *testing.T) {
	const message = `dump: Job of resource "dump" has failed`
	if text := tableOf(t, v1alpha1.Orphan{Spec: v1alpha1.OrphanSpec{Message: message}}); !strings.Contains(text, message) {
		t.Errorf("want %s in\n%s", message, text)
	}
}
