package exposed

import (
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

var nouns = map[v1alpha1.Exposure]string{
	v1alpha1.ExposeLogs: "logs", v1alpha1.ExposePortForward: "ports", v1alpha1.ExposeExec: "shells", v1alpha1.ExposeRun: "jobs",
}

// noun is what messages call the things that are asked for.
func (q Query) noun() string { return nouns[q.Exposure] }

// exposedIDs returns the resources of one instance that are asked for. id is empty for all. Errors are 400, as for a Pod without a log:
// 404 would say that the instance is gone.
func (q Query) exposedIDs(of *Instance, id string) (sets.Set[string], error) {
	offered := q.idsIn(of.Newest)
	ids := offered.Intersection(q.idsIn(of.Program))
	switch {
	case of.Object.GetDeletionTimestamp() != nil && q.Exposure != v1alpha1.ExposeLogs: // logs can say why a deletion hangs
		return nil, apierrors.NewBadRequest("the instance is being deleted")
	case len(offered) == 0:
		return nil, q.notOffered(of.Newest)
	case len(ids) == 0:
		return nil, apierrors.NewBadRequest(fmt.Sprintf("this instance has revision %d, and needs revision %d for %s. "+
			"If it is pinned or paused, remove that annotation. Otherwise ask the provider about the rollout", of.Program.Revision, of.Newest.Revision, q.noun()))
	case id == "":
		return ids, nil
	case ids.Has(id):
		return sets.New(id), nil
	default:
		return nil, apierrors.NewBadRequest(fmt.Sprintf("no resource %q exposes %s: choose one of %s", id, q.noun(), strings.Join(sets.List(ids), ", ")))
	}
}

func (q Query) idsIn(program *engine.Program) sets.Set[string] {
	ids := sets.New[string]()
	for i := range program.Nodes {
		node := &program.Nodes[i]
		hasPort := q.Exposure != v1alpha1.ExposePortForward || slices.Contains(node.Access.Ports, q.Port)
		if node.Exposes(q.Exposure) && hasPort {
			ids.Insert(string(node.ID))
		}
	}
	return ids
}

func (q Query) notOffered(newest *engine.Program) error {
	ports := sets.New[int32]()
	for i := range newest.Nodes {
		ports.Insert(newest.Nodes[i].Access.Ports...)
	}
	if q.Exposure == v1alpha1.ExposePortForward && len(ports) > 0 {
		return apierrors.NewBadRequest(fmt.Sprintf("the provider does not expose port %d: choose one of %v", q.Port, sets.List(ports)))
	}
	return apierrors.NewBadRequest(fmt.Sprintf("the provider exposes no %s of this API: ask for expose: [%s] in its blueprint", q.noun(), q.Exposure))
}
