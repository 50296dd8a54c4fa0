package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

const fileFormat = "krop-migration/1"

// saved is the content of the file: objects as they were before the migration, and its progress.
type saved struct {
	Format    string              `json:"format"`
	Workspace logicalcluster.Name `json:"workspace"`
	// Definition is the CRD or the APIBinding of krop-controller's blueprint kind.
	Definition *unstructured.Unstructured `json:"definition"`
	// Unpublished blueprints are only saved.
	Unpublished []*unstructured.Unstructured `json:"unpublished,omitempty"`
	APIs        []*api                       `json:"apis"`
}

// api is a published blueprint.
type api struct {
	// Begun says that children and instances may have been changed. From then on, only the file knows all of them.
	Begun     bool                         `json:"begun"`
	Moved     bool                         `json:"moved"`
	Blueprint *unstructured.Unstructured   `json:"blueprint"`
	Export    *unstructured.Unstructured   `json:"export"`
	Resource  schema.GroupVersionResource  `json:"resource"`
	Instances []*instance                  `json:"instances"`
	Records   []*unstructured.Unstructured `json:"livenessRecords"`

	paths kcp.ConsumerPaths
}

type instance struct {
	// Done says that the instance is not to be created, or not again.
	Done     bool                       `json:"done"`
	Object   *unstructured.Unstructured `json:"object"`
	Children []child                    `json:"children"`

	paths kcp.ConsumerPaths
}

// child has no content, which may be secret. The migration only changes metadata.
type child struct {
	location
	Metadata metav1.ObjectMeta `json:"metadata"`
	// Wanted says that the new instance takes the child at once.
	Wanted bool `json:"wanted"`
}

func (a *api) exportKey() v1alpha1.ExportKey {
	return v1alpha1.ExportKey{Cluster: logicalcluster.From(a.Export), Name: a.Export.GetName()}
}

func (a *api) keyOf(object metav1.Object) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Export: a.exportKey(), Cluster: logicalcluster.From(object), Namespace: object.GetNamespace(), Name: object.GetName()}
}

func (a *api) locate(i *instance) location {
	return location{v1alpha1.TargetConsumer, a.Resource, i.Object.GetNamespace(), i.Object.GetName()}
}

func (a *api) isDamaged() bool {
	return a == nil || a.Blueprint == nil || a.Export == nil || slices.Contains(a.Records, nil) ||
		slices.ContainsFunc(a.Instances, func(i *instance) bool { return i == nil || i.Object == nil })
}

func (i *instance) String() string {
	return fmt.Sprintf("%s %s in workspace %s", i.Object.GetKind(), qualified(i.Object.GetNamespace(), i.Object.GetName()),
		workspaceName(i.paths, logicalcluster.From(i.Object)))
}

// document is the content of a migration's file.
type document interface {
	// identify says whose the content is, and whether it is whole and in the expected format.
	identify() (workspace logicalcluster.Name, valid bool)
}

func (s *saved) identify() (logicalcluster.Name, bool) {
	return s.Workspace, s.Format == fileFormat && !slices.ContainsFunc(s.APIs, (*api).isDamaged) && !slices.Contains(s.Unpublished, nil)
}

// load reads the file, if there is one.
func load(file string, workspace logicalcluster.Name) (*saved, error) {
	s := &saved{}
	err := readDocument(file, workspace, s)
	if errors.Is(err, fs.ErrNotExist) {
		return &saved{Format: fileFormat, Workspace: workspace}, nil
	}
	return s, err
}

func readDocument(file string, workspace logicalcluster.Name, into document) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, into); err != nil {
		return fmt.Errorf("%s is damaged, or no file of krop migrate: %w", file, err)
	}
	switch of, valid := into.identify(); {
	case !valid:
		return fmt.Errorf("%s is damaged, or no file of this version of krop migrate with this --from", file)
	case of != workspace:
		return fmt.Errorf("%s is for the workspace %s, not for %s: name another file by --file", file, of, workspace)
	}
	return nil
}

func (s *saved) write(file string) error { return writeDocument(file, s) }

// writeDocument replaces the file atomically and durably: it may have the only copy of an instance. Only its owner may read it.
func writeDocument(file string, s document) error {
	next, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(next.Name()) }()
	encoder := json.NewEncoder(next)
	encoder.SetIndent("", "  ")
	if err := errors.Join(encoder.Encode(s), next.Sync(), next.Close()); err != nil {
		return err
	}
	if err := os.Rename(next.Name(), file); err != nil || runtime.GOOS == "windows" { // which cannot sync a folder
		return err
	}
	folder, err := os.Open(filepath.Dir(file))
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
