package migrate

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/message/advice"
)

func TestTheFileIsPrivateAndForOneWorkspace(t *testing.T) {
	file := filepath.Join(t.TempDir(), "saved.json")
	for _, content := range []string{"", "{}", "notes", `{"format":"krop-migration/1","workspace":"w","apis":[{}]}`} {
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := load(file, "w"); err == nil {
			t.Errorf("%q would be overwritten", content)
		}
	}
	if err := (&saved{Format: fileFormat, Workspace: "w"}).write(file); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("file: %v, %v", info, err)
	}
	if _, err := load(file, "w"); err != nil {
		t.Error(err)
	}
	if _, err := load(file, "other"); err == nil {
		t.Error("it is used for another workspace")
	}
}

func TestAConsumersChangesAreToldFromAnInterruptedRemoval(t *testing.T) {
	object := func(spec string, deleted bool, finalizers ...string) *unstructured.Unstructured {
		o := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
		if o.SetFinalizers(finalizers); deleted {
			o.SetDeletionTimestamp(new(metav1.Now()))
		}
		return o
	}
	for name, c := range map[string]struct {
		live    *unstructured.Unstructured
		pending int
	}{
		"edited":                   {object("new", false, oldFinalizer, "other"), 1},
		"edited during removal":    {object("new", false), 1},
		"deleted by the consumer":  {object("old", true, oldFinalizer, "other"), 0},
		"deleted by the migration": {object("old", true, metav1.FinalizerOrphanDependents), 1},
	} {
		a := &api{Export: &unstructured.Unstructured{}, Instances: []*instance{{Object: object("old", false, oldFinalizer, "other")}}}
		a.merge([]*unstructured.Unstructured{c.live})
		next := a.Instances[0].successor()
		if len(a.pending()) != c.pending || next.Object["spec"] != c.live.Object["spec"] || !slices.Equal(next.GetFinalizers(), []string{"other"}) {
			t.Errorf("%s: %d to create, as %v", name, len(a.pending()), next)
		}
	}
}

func TestTextsOfConsumersStayOneWordOnOneLine(t *testing.T) {
	var out strings.Builder
	(&runner{Config: Config{Out: &out}}).say("%s", advice.ShellWord("a'b\nc"))
	if want := `'a'\''b c'` + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
