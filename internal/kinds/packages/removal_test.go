package packages

import (
	"context"
	"errors"
	"path"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// withLeftover has admitted an upgrade that no longer has the blueprint. The next pass would delete that.
func withLeftover(t *testing.T) *setup {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0")
	s.install("db", "^1")
	s.must(s.apply("db", "^2"))
	return s
}

type unreadRights struct{ *setup }

func (unreadRights) DeniedTo(context.Context, user.Info, v1alpha1.ExportKey, []plane.Right) ([]plane.Right, error) {
	return nil, errors.New("kcp is down")
}

func (u unreadRights) OnHost(v1alpha1.HostKey) plane.Planes { return u }

func TestNothingIsRemovedWhileInstancesOrRightsCannotBeRead(t *testing.T) {
	s := withLeftover(t)
	count := s.controller.Instances
	s.controller.Instances = func(context.Context, v1alpha1.ExportKey) (int, error) { return 0, errors.New("it is not loaded") }
	s.pass()
	s.has("db=1")
	s.controller.Instances, s.controller.Planes = count, unreadRights{s}
	s.pass()
	s.has("db=1")
	s.controller.Planes = s
	s.pass()
	s.has("")
}

func TestABlueprintThatIsPausedOrWouldWaitIsNotRemoved(t *testing.T) {
	for _, key := range []string{v1alpha1.AnnotationPaused, v1alpha1.AnnotationWaitForOthers} {
		t.Run(path.Base(key), func(t *testing.T) {
			s := withLeftover(t)
			for _, step := range []struct{ value, want string }{{"true", "db=1"}, {"false", ""}} {
				_, err := s.controller.Installable[kindBlueprint].Records.EditMetadata(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "db"}, annotate(key, step.value))
				s.must(err)
				s.pass()
				s.has(step.want)
			}
		})
	}
}

func TestABlueprintThatIsForcedOrReplacedDuringAPassIsNotRemoved(t *testing.T) {
	for want, change := range map[string]func(*setup){
		"db=1": func(s *setup) { s.editBlueprint("db", annotate(v1alpha1.AnnotationForceDelete, "true")) },
		"db=0": func(s *setup) {
			s.must(s.controller.Installable[kindBlueprint].Records.Delete(s.ctx, v1alpha1.InstanceKey{Cluster: provider, Name: "db"}))
			s.editBlueprint("db")
		},
	} {
		t.Run(want, func(t *testing.T) {
			s := withLeftover(t)
			var changed sync.Once
			s.controller.Instances = func(context.Context, v1alpha1.ExportKey) (int, error) {
				changed.Do(func() { change(s) })
				return 0, nil
			}
			s.pass()
			s.has(want)
		})
	}
}

func TestOperationsAndFunctionsStayUntilTheirBlueprintIsGone(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"), function("copy", "1"), object(kindOperation, "backup", "for: {blueprint: db}, steps: [{name: a, function: copy}]"))
	s.install("db", "^1")
	s.editBlueprint("db", func(o *unstructured.Unstructured) { o.SetFinalizers([]string{"example.org/hold"}) })
	s.remove("db", metav1.DeleteOptions{})
	s.pass()
	s.has("backup copy db=1")
	s.editBlueprint("db", func(o *unstructured.Unstructured) { o.SetFinalizers(nil) })
	s.pass()
	s.has("")
}
