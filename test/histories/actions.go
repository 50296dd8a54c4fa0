package histories

import (
	"fmt"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// action is an event at one point of a history.
type action struct {
	// id has all that do depends on besides the state.
	id      string
	request judge.Request
	who     judge.Who
	file    judge.File
	edition judge.Edition
	do      func(*world) error
	// consents says that a write accepts the loss of what it drops.
	consents bool
	// hasOutage says that the host fails for a while.
	hasOutage      bool
	backsUp        bool
	usesBackup     bool
	changesProfile bool
	// delivers lets the cache catch up first, except on the undelivered objects.
	delivers    bool
	undelivered objects
}

// restart only lets krop finish its work.
var restart = action{id: "restart", do: func(*world) error { return nil }}

func applying(file judge.File) *action { return applyingAs(judge.Production, file) }

func applyingAs(who judge.Who, file judge.File) *action {
	return &action{id: fmt.Sprint("apply", who, file), request: judge.Write, who: who, file: file, consents: true, do: func(w *world) error {
		return w.apply(who, file, whenAsked)
	}}
}

// dropping drops the optional data without answering a rejection.
func dropping(how consenting) func(*position) *action {
	return func(p *position) *action {
		a := editSpec(func(f *judge.File) { f.Dropped = true })(p)
		if a == nil {
			return nil
		}
		isLeft := p.objects[instanceKey].object.GetAnnotations()[v1alpha1.AnnotationAllowDataLoss] == idsOfData
		a.id, a.consents = fmt.Sprint(a.id, how), how == byID && !isLeft
		a.do = func(w *world) error { return w.apply(judge.Production, a.file, how) }
		return a
	}
}

func endNamespace(p *position) *action {
	if !p.view.IsLiving() || p.view.File.Paused { // it would end the pause, which no file has asked for
		return nil
	}
	return &action{id: "end-namespace", request: judge.EndNamespace, do: (*world).endNamespace}
}

// outageRounds lets krop try more than once.
const outageRounds = 2

// during lets the host answer some calls with 500, from an event until krop has had a few passes.
func during(failing outage, event func(*position) *action) func(*position) *action {
	return func(p *position) *action {
		a := event(p)
		if a == nil || p.view.Lagging {
			return nil
		}
		disturbed := *a
		disturbed.id, disturbed.hasOutage = fmt.Sprint(a.id, "outage", failing), true
		disturbed.do = func(w *world) error {
			w.outage = failing
			defer func() { w.outage = none }()
			answer := a.do(w)
			for range outageRounds {
				_ = w.round() // krop would retry
			}
			return answer
		}
		return &disturbed
	}
}

// editFile patches the stored instance.
func editFile(edit func(*judge.File)) func(*position) *action {
	return func(p *position) *action {
		file := p.view.File
		edit(&file)
		if !p.view.Exists || file == p.view.File {
			return nil
		}
		return applying(file)
	}
}

func editSpec(edit func(*judge.File)) func(*position) *action {
	return func(p *position) *action {
		if p.view.Deleting {
			return nil
		}
		return editFile(edit)(p)
	}
}

// applyLatestFile creates the instance again, or brings a restored one up to date.
func applyLatestFile(p *position) *action {
	if p.view.Exists && p.view.File == p.judge.File {
		return nil
	}
	return applying(p.judge.File)
}

func deleteInstance(p *position) *action {
	if !p.view.IsLiving() {
		return nil
	}
	hasHadPass := !p.move.unfinished
	return &action{id: fmt.Sprint("delete", hasHadPass), request: judge.Delete, do: func(w *world) error {
		if hasHadPass && w.outage == none {
			_ = w.round() // it writes nothing, but lets krop delete the children without reading them again
		}
		return w.client(stores).delete(instanceKey.name)
	}}
}

func confirmRestore(p *position) *action {
	if !p.view.Held || p.view.Deleting {
		return nil
	}
	return &action{id: "confirm", request: judge.Confirm, do: (*world).confirm}
}

func publishing(request judge.Request, edition judge.Edition) *action {
	return &action{id: fmt.Sprint("publish", request, edition), request: request, edition: edition, do: func(w *world) error {
		return w.edit(edition, request == judge.EditWithConsent)
	}}
}

func editBlueprint(request judge.Request, edit func(*judge.Edition)) func(*position) *action {
	return func(p *position) *action {
		edition := p.judge.Edition
		edit(&edition)
		if p.judge.Edition.Removed || edition == p.judge.Edition {
			return nil
		}
		return publishing(request, edition)
	}
}

func applyLatestEdition(p *position) *action {
	if p.view.Edition == p.judge.Edition {
		return nil
	}
	return publishing(judge.Edit, p.judge.Edition)
}

func purgeOrphans(p *position) *action {
	if len(p.objects.keys(inLedger, "")) == 0 {
		return nil
	}
	return &action{id: "purge", request: judge.DeleteOrphans, do: func(w *world) error {
		w.deleteOrphans()
		return nil
	}}
}

func changing(id string, in place, resource string, edit func(*unstructured.Unstructured)) *action {
	return &action{id: id, changesProfile: in == atProvider, do: func(w *world) error {
		w.change(in, resource, edit)
		return nil
	}}
}

func listing(value string) func(*unstructured.Unstructured) {
	return func(profile *unstructured.Unstructured) { set(profile.Object, value, "data", "listed") }
}

func setListed(listed bool) func(*position) *action {
	return func(p *position) *action {
		if p.view.Unlisted != listed {
			return nil
		}
		return changing(fmt.Sprint("list", listed), atProvider, configMaps, listing(strconv.FormatBool(listed)))
	}
}

// workByHand enlarges the data of a paused instance. A pause does not reach into nested instances, nor the children of one that waits for its last step.
func workByHand(p *position) *action {
	hasBegunStep := p.view.Deleting && text(p.objects[instanceKey].object, startedAt...) != ""
	if !p.view.File.Paused || p.move.unfinished || p.offer.hasNested() || hasBegunStep {
		return nil
	}
	return changing("handwork", onHost, "", func(object *unstructured.Unstructured) {
		if p.view.Data[string(object.GetUID())].InUse {
			v1alpha1.Annotate(object, "size", strconv.Itoa(judge.SizeByHand))
		}
	})
}

func becomeUnready(p *position) *action {
	if p.view.Waiting || len(p.objects.keys(onHost, applications)) == 0 {
		return nil
	}
	return changing("unready", onHost, applications, func(object *unstructured.Unstructured) { set(object.Object, "none", "status", "version") })
}

func becomeReady(p *position) *action {
	if !p.view.Waiting {
		return nil
	}
	return changing("ready", onHost, applications, runVersion)
}

// expansion is more than the user can add to a size, so that a write from the earlier status shrinks the data.
const expansion = 2

// expand lets the application enlarge its data by itself, and say so in its status.
func expand(p *position) *action {
	isRunning := p.view.IsLiving() && p.view.Ready && !p.view.File.Paused
	if !isRunning || p.move.unfinished || expansionIn(p.objects[hostNamespaceKey]) != "" {
		return nil
	}
	return &action{id: "expand", do: func(w *world) error {
		w.change(onHost, namespaces, reportExpansion)
		w.change(onHost, applications, reportExpansion)
		w.change(onHost, claims, func(object *unstructured.Unstructured) {
			if p.view.Data[string(object.GetUID())].InUse {
				v1alpha1.Annotate(object, "size", strconv.Itoa(sizeOf(object)+expansion))
			}
		})
		return nil
	}}
}

func backUp(p *position) *action {
	if p.backup.fingerprint == p.fingerprint {
		return nil
	}
	backup := restart
	backup.backsUp = true
	return &backup
}

func restoreBackup(p *position) *action { return restore(p, p.backup) }

func restore(p *position, backup *state) *action {
	if backup.fingerprint == p.fingerprint || !backup.offer.storageSince.Equal(p.offer.storageSince) {
		return nil
	}
	return &action{id: fmt.Sprint("restore", backup.fingerprint), request: judge.Restore, usesBackup: backup == p.backup, do: func(w *world) error {
		w.start(w.memory.objects.withStorageOf(backup.objects), backup.offer)
		return nil
	}}
}

// loseStorage applies the unchanged files to an empty storage. The backups are lost too.
func loseStorage(p *position) *action {
	isLatest := p.view.File == p.judge.File && p.view.Edition == p.judge.Edition
	if !p.view.IsLiving() || !isLatest || !p.offer.storageSince.Equal(epoch) {
		return nil
	}
	return &action{id: "lose", request: judge.ApplyToEmptyStorage, do: func(w *world) error {
		w.memory.load(w.memory.objects.withStorageOf(nil))
		w.start(w.memory.objects, w.firstOffer(p.view.Edition, epoch.Add(time.Hour)))
		return w.apply(judge.Production, p.view.File, never)
	}}
}
