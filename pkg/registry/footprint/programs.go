package footprint

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/engine"
)

// Programs are the compiled revisions of a workspace's blueprints that are in memory.
type Programs struct {
	// Current has the newest one of each blueprint, and Earlier those that instances still have.
	Current, Earlier []*engine.Program
}

// bytes lacks the expressions of the current programs, which count with their stored blueprints.
func (p Programs) bytes() (total int64) {
	for _, program := range p.Earlier {
		total += program.CompiledBytes + program.SchemaBytes
	}
	for _, program := range p.Current {
		total += program.SchemaBytes
	}
	for _, size := range p.kinds() {
		total += size
	}
	return total
}

// kinds has the size of each used kind by its hash. Programs share a kind, so it counts once.
func (p Programs) kinds() map[string]int64 {
	sizes := map[string]int64{}
	for _, program := range slices.Concat(p.Current, p.Earlier) {
		for _, kind := range program.Kinds {
			sizes[kind.Hash] = kind.SchemaBytes
		}
	}
	return sizes
}

// currentOf is nil if the blueprint is not served.
func (p Programs) currentOf(blueprint string) *engine.Program {
	for _, program := range p.Current {
		if program.Blueprint == blueprint {
			return program
		}
	}
	return nil
}

// growthBy is what the schemas of a program add once it is the current one. It is 0 for nil.
func (p Programs) growthBy(next *engine.Program) int64 {
	if next == nil {
		return 0
	}
	return p.growthOfAPI(next) + p.growthOfKinds(next, nil)
}

func (p Programs) growthOfAPI(next *engine.Program) int64 {
	if current := p.currentOf(next.Blueprint); current != nil {
		return max(0, next.SchemaBytes-current.SchemaBytes)
	}
	return next.SchemaBytes
}

// growthOfKinds is the size of the kinds that only the next program uses, apart from some.
func (p Programs) growthOfKinds(next *engine.Program, except sets.Set[schema.GroupKind]) (total int64) {
	counted := p.kinds()
	for _, kind := range next.Kinds {
		if _, isCounted := counted[kind.Hash]; !isCounted && !except.Has(kind.GVK.GroupKind()) {
			counted[kind.Hash] = kind.SchemaBytes
			total += kind.SchemaBytes
		}
	}
	return total
}
