package blueprint

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/registry"
)

// checkEdit checks an edit as the revision that it would become.
func (w *write) checkEdit(ctx context.Context, old *unstructured.Unstructured, after *v1alpha1.ResourceGraphDefinition, compiled *Compiled) error {
	revisions, err := w.Revisions.List(ctx, w.key)
	if err != nil {
		return registry.Unavailable("the revisions can't be read now", err)
	}
	edited := asRevision(compiled.Program, history(revisions).next(after.Spec, compiled.mayLoseData))
	edited.Revision = 0 // by which pkg/compose knows a preview
	if errs := checkRenames(ctx, revisions, engine.Edition{Program: edited, Resources: engine.Defaulted(after.Spec).Resources}); len(errs) > 0 {
		return invalid(after.Name, errs)
	}
	return w.checkInstances(ctx, old, after, edited, revisions)
}

// checkInstances looks at the stored instances with the edited blueprint, and rejects an edit that would delete data. A dry run looks at
// all of them, and keeps what it finds for the answer. Otherwise, only those have to be looked at whose data is at risk.
func (w *write) checkInstances(ctx context.Context, old *unstructured.Unstructured, after *v1alpha1.ResourceGraphDefinition, edited *engine.Program, revisions history) error {
	budget.ReleaseCPUSlot(ctx) // from here on, the request waits for storage and planes
	before, err := decode(old)
	if err != nil {
		return nil // what can't be read has never had instances
	}
	served, ok := w.Catalog.Lookup(exportOf(before))
	if !ok || served.Blueprint() != before.Name {
		if served, err = w.unserved(ctx, before); err != nil || served == nil {
			return err
		}
	}
	p, err := w.newPreview(served, before, after, edited, revisions)
	if err != nil {
		return err
	}
	candidates, err := p.candidates(ctx)
	if err != nil {
		return err
	}
	if err := w.checkDroppedHosts(ctx, after, edited, candidates); err != nil {
		return err
	}
	if err := revisions.checkIsolation(served.Program, edited, after.Spec); err != nil && len(candidates) > 0 {
		return invalid(after.Name, field.ErrorList{err})
	}
	sum := newSummary(candidates)
	if w.dryRun {
		w.unlock() // nothing is written, so that nobody has to wait for the answer
	}
	examined, warnings := candidates, sets.New[string]()
	if !w.dryRun || registry.OnlyChecks(ctx) {
		examined = slices.DeleteFunc(slices.Clone(candidates), func(each candidate) bool { return len(each.atStake()) == 0 })
	}
	p.run(ctx, examined, func(e effect) {
		sum.add(e)
		warnings.Insert(e.warnings...)
	})
	if len(examined) == 0 {
		warnings.Insert(p.sampleWarnings(ctx, candidates)...)
	}
	for _, text := range sets.List(warnings)[:min(len(warnings), maxPlaneWarnings)] {
		warning.AddWarning(ctx, "", quote.Printable(text))
	}
	if w.dryRun {
		w.changes = sum.result()
		for i, each := range w.changes.Examples {
			path, _ := w.Consumers.PathOf(logicalcluster.Name(each.Workspace))
			w.changes.Examples[i].Path = path.String()
		}
		w.changes.Awaiting, _, w.changes.Claims = w.Consumers.Awaited(edited.Export, claimscope.Needs(edited))
	}
	return w.checkData(ctx, after, sum)
}

const (
	// maxPlaneWarnings keeps the answer short if each instance gets its own.
	maxPlaneWarnings = 10
	// sampleTime is how long an edit that risks no data waits for warnings. It may be the repair for a host in trouble.
	sampleTime = 3 * time.Second
)

// sampleWarnings dry-runs one instance, if the blueprint has children on a host.
func (p *preview) sampleWarnings(ctx context.Context, candidates []candidate) []string {
	if len(candidates) == 0 || !p.edited.UsesHost() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTime)
	defer cancel()
	return p.effect(ctx, candidates[0]).warnings
}

// unserved is the storage of a blueprint that doesn't compile any more; nil if it has none. It fails if the blueprint is still being loaded.
func (w *write) unserved(ctx context.Context, before *v1alpha1.ResourceGraphDefinition) (*registry.Served, error) {
	if w.Catalog.Loading(exportOf(before)) && isCompiled(before) {
		return nil, registry.TryAgain("the blueprint is still being loaded")
	}
	served, err := w.stores.storageOf(ctx, before)
	if err != nil {
		return nil, registry.Unavailable("the instances of the blueprint can't be read", err)
	}
	return served, nil
}

// checkData rejects an edit that deletes data, unless the blueprint's annotation allows it.
func (w *write) checkData(ctx context.Context, after *v1alpha1.ResourceGraphDefinition, sum *summary) error {
	var losses field.ErrorList
	var allowed, missing []string
	does := "leaves data behind under its present name"
	for _, id := range slices.Sorted(maps.Keys(sum.lost)) {
		switch of := sum.lost[id]; {
		case of.isRun && len(sum.lost) == 1:
			does = "may overwrite data"
		case of.rename == nil || of.rename.Uninstalls:
			does = "deletes objects that hold data"
		}
		if slices.Contains(after.Status.PendingDataLoss, id) {
			allowed = append(allowed, id)
			continue
		}
		if doubt := sum.doubtOf(id); doubt != "" {
			return apierrors.NewServiceUnavailable(fmt.Sprintf("krop can't tell whether the change deletes data of resource %q%s", id, doubt))
		}
		missing = append(missing, id)
		losses = append(losses, field.Forbidden(field.NewPath("spec", "resources").Key(id), sum.lost[id].String()))
	}
	if len(allowed) > 0 && !w.dryRun {
		warning.AddWarning(ctx, "", fmt.Sprintf("the change %s, and the annotation %s allows it: %s",
			does, v1alpha1.AnnotationAllowDataLoss, strings.Join(allowed, ", ")))
	}
	if len(losses) == 0 {
		return nil
	}
	tied := tieAll(after, append(allowed, missing...))
	if registry.AsksForChanges(ctx) { // the answer says it
		w.asks = tied
		return nil
	}
	if w.dryRun {
		w.warnOfChanges(ctx)
	}
	return invalid(after.Name, append(losses, field.Forbidden(consent.DataLoss.Field(),
		fmt.Sprintf("the change %s: keep these resources as they are, or to accept the loss, %s", does, w.consent.Advice(consent.DataLoss, tied)))))
}

// loss is how many instances lose the data of one resource.
type loss struct {
	certain, possible int
	// unexamined are those of the possible ones for which there was no time.
	unexamined int
	example    string
	// rename is set if the example keeps its child, which would name other data.
	rename *nameguard.Rename
	// isRun says that the resource runs again.
	isRun bool
	// isReleased says that a policy keeps some of the objects.
	isReleased bool
	// pipelineError is why the pipeline has given no answer for the example, if that is what keeps its fate unknown.
	pipelineError error
	// outage is what has kept krop from planning one of the instances.
	outage error
}

// String is the detail of a field error.
func (l *loss) String() string {
	if l.isRun {
		return fmt.Sprintf("the change repeats a run that has succeeded in %s, for example %s. If that is harmless, set holdsData: false on the resource",
			v1alpha1.Count(l.certain+l.possible, "instance"), l.example)
	}
	if l.rename != nil {
		return fmt.Sprintf("the change takes the data from %s: for %s, it changes %s", v1alpha1.Count(l.certain+l.possible, "instance"), l.example, l.rename)
	}
	if l.isReleased {
		return l.count() + ". Objects with the policy Retain or Orphan are released instead, but their instances go on without them"
	}
	return l.count()
}

func (l *loss) count() string {
	if l.certain == 0 && l.pipelineError != nil {
		return fmt.Sprintf("the change may delete the data of %s, for example %s: %s",
			v1alpha1.Count(l.possible, "instance"), l.example, engine.Truncated(l.pipelineError.Error()))
	}
	if l.certain == 0 {
		return fmt.Sprintf("the change may delete the data of %s, for example %s", v1alpha1.Count(l.possible, "instance"), l.example)
	}
	return fmt.Sprintf("the change deletes the data of %s, for example %s", v1alpha1.Count(l.certain+l.possible, "instance"), l.example)
}
