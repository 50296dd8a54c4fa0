package histories

import (
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// home is where an instance is.
type home struct {
	cluster   logicalcluster.Name
	namespace string
}

var homes = [judge.Instances]home{
	judge.Production: {consumer, metav1.NamespaceDefault},
	judge.Staging:    {consumer, "staging"},
	judge.Stranger:   {"stranger", metav1.NamespaceDefault},
}

// key has no namespace for production, nor for what the provider stores.
func (h home) key(resource, name string) key {
	at := key{place: inStore, resource: resource, name: name}
	if h != homes[judge.Production] && h.cluster != provider {
		at.namespace = h.cluster.String() + "/" + h.namespace
	}
	return at
}

func keyOf(who judge.Who) key { return homes[who].key(stores, instanceKey.name) }

// order creates an instance.
func order(who judge.Who, file judge.File) func(*position) *action {
	return func(p *position) *action {
		if p.view.Instances[who].Exists {
			return nil
		}
		return applyingAs(who, file)
	}
}

// orderUnguarded lets an instance share the name that production has, as a release without this check did.
func orderUnguarded(who judge.Who) func(*position) *action {
	return func(p *position) *action {
		if p.previous != nil {
			return nil
		}
		return &action{id: fmt.Sprint("share", who), who: who, request: judge.WriteUnguarded, do: func(w *world) error {
			guarded := w.composer.Reservations
			w.composer.Reservations = nil
			defer func() { w.composer.Reservations = guarded }()
			return w.apply(who, judge.File{}, never)
		}}
	}
}

func switchName(who judge.Who) func(*position) *action {
	return func(p *position) *action {
		instance := p.view.Instances[who]
		if !instance.IsLiving() {
			return nil
		}
		instance.File.Switched = !instance.File.Switched
		return applyingAs(who, instance.File)
	}
}

func cancel(who judge.Who) func(*position) *action {
	return func(p *position) *action {
		if !p.view.Instances[who].IsLiving() {
			return nil
		}
		return &action{id: fmt.Sprint("cancel", who), who: who, request: judge.Delete, do: func(w *world) error {
			return w.clientIn(homes[who], stores).delete(instanceKey.name)
		}}
	}
}

// tune sets the field that an edition has added. The API still has it after a rollback.
func tune(p *position) *action {
	for offered := p.offer; offered != nil; offered = offered.previous {
		if offered.edition.Extended {
			return editSpec(func(f *judge.File) { f.Tuned = true })(p)
		}
	}
	return nil
}
