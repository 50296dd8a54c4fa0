package crossplane

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func isUsage(gvk schema.GroupVersionKind) bool {
	return (gvk.Group == definitionKind.Group || gvk.Group == "protection.crossplane.io") && (gvk.Kind == "Usage" || gvk.Kind == "ClusterUsage")
}

// removeUsages takes the Usages out of the inputs. Only Crossplane's core makes them ready, and it doesn't see nested instances.
func (c *composition) removeUsages() (err error) {
	var keys []string
	for _, o := range c.objects {
		if isUsage(o.gvk) {
			c.usages, keys = append(c.usages, o), append(keys, o.key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	var kept []step
	for _, s := range c.Spec.Pipeline {
		before := s.Input
		if in, valid := inputOf[patchingInput](s); valid && s.inputGroup() == patchingGroup {
			s.Input, err = in.without(s.Input, keys)
		} else if in, valid := inputOf[templatingInput](s); valid && s.inputGroup() == templatingGroup {
			s.Input, err = in.withoutUsages(s.Input)
		} else if s.Input != nil {
			c.warnOfMentions(s, keys)
		}
		if err != nil {
			return err
		}
		if s.Input != nil || before == nil {
			kept = append(kept, s)
		}
	}
	if len(kept) == 0 { // a pipeline needs a step
		kept = []step{{Step: "ready", FunctionRef: nameRef{v1alpha1.FunctionAutoReady}}}
	}
	c.Spec.Pipeline, c.objects = kept, nil
	c.inspectSteps()
	return nil
}

func (c *composition) warnOfMentions(s step, keys []string) {
	for _, key := range keys {
		if key != "" && bytes.Contains(s.Input.Raw, []byte(strconv.Quote(key))) {
			c.warn(s.inputAt(), fmt.Sprintf("the Usage %q is removed: remove its name from this input too", key))
		}
	}
}

// slot stands for the objects of a kind whose keys match a pattern. A blueprint can't tell them apart.
type slot struct {
	gvk schema.GroupVersionKind
	key string
}

func (o *object) slot() slot { return slot{o.gvk, cmp.Or(o.key, anyText)} }

// order has the slots that each slot waits for.
type order map[slot][]slot

func (o order) reaches(from, to slot, seen sets.Set[slot]) bool {
	if from == to || seen.Has(from) {
		return from == to
	}
	seen.Insert(from)
	return slices.ContainsFunc(o[from], func(next slot) bool { return o.reaches(next, to, seen) })
}

// orderByUsages puts each user after what it uses. A Usage only orders deletion, but after also orders creation. So it is left out if the
// used object needs a value of its user.
func (b *builder) orderByUsages() order {
	after, waits := order{}, b.valueFlow()
	for _, c := range b.compositions {
		for _, usage := range c.usages {
			users, used := c.selected(usage.below("spec.by")), c.selected(usage.below("spec.of"))
			lose := func(why string) { b.note(c.object, usage.at, "the "+usage.title()+" is left out, since "+why) }
			switch {
			case len(usage.below("spec.by").values) == 0:
				lose("it needs Crossplane's controller: set deletionPolicy: Orphan on the resource, or give instances deletion protection")
			case len(users) == 0 || len(used) == 0:
				lose("its objects were not both found in this Composition: order siblings by produced.after, and protect other instances by a Usage of krop")
			}
			for _, by := range users {
				for _, of := range used {
					if waits.reaches(of.slot(), by.slot(), sets.New[slot]()) {
						lose(fmt.Sprintf("the %s and the %s would wait for each other: check that they can be deleted in any order", by.title(), of.title()))
						continue
					}
					after[by.slot()], waits[by.slot()] = append(after[by.slot()], of.slot()), append(waits[by.slot()], of.slot())
				}
			}
		}
	}
	return after
}

// valueFlow finds the objects that get values from their siblings.
func (a *API) valueFlow() order {
	waits := order{}
	for _, c := range a.compositions {
		for _, reader := range c.objects {
			for _, writer := range c.objects {
				if len(c.usages) > 0 && reader.readsFrom(writer) {
					waits[reader.slot()] = append(waits[reader.slot()], writer.slot())
				}
			}
		}
	}
	return waits
}

func (o *object) readsFrom(writer *object) bool {
	return slices.ContainsFunc(o.needs, func(need string) bool {
		return slices.ContainsFunc(writer.gives, func(given string) bool {
			return overlap(need, given) || strings.HasPrefix(need, given+".") || strings.HasPrefix(given, need+".")
		})
	})
}

// selected returns the objects that one side of a Usage means: those that surely match, or else those that may.
func (c *composition) selected(side *object) []*object {
	names, labels := side.get("resourceRef.name"), side.below("resourceSelector.matchLabels").values
	ofSibling := side.literal("resourceSelector.matchControllerRef") == "true"
	for _, same := range []func(want, got fieldValue) bool{
		func(want, got fieldValue) bool { return want.text == got.text && want.source == got.source },
		func(want, got fieldValue) bool {
			return overlap(want.text, got.text) && (ofSibling || want.origin == got.origin || want.origin == fromUnknown)
		},
	} {
		found := slices.DeleteFunc(slices.Clone(c.objects), func(o *object) bool {
			has := func(path string, want fieldValue) bool {
				return slices.ContainsFunc(o.get(path), func(got fieldValue) bool { return same(want, got) })
			}
			switch {
			case o.gvk.GroupKind() != side.literalType().gvk().GroupKind():
				return true
			case len(names) > 0: // a generated name can only be observed
				return !has("metadata.name", names[0]) && !o.isSourceOf(names[0])
			default:
				return slices.ContainsFunc(labels, func(label fieldValue) bool {
					return !strings.HasPrefix(label.path, "crossplane.io/") && !has("metadata.labels."+label.path, label)
				})
			}
		})
		if len(found) > 0 {
			return found
		}
	}
	return nil
}

func (o *object) isSourceOf(v fieldValue) bool {
	return (&object{needs: append(observedKeys(v.source), v.copies)}).readsFrom(o)
}
