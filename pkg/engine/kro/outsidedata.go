package kro

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// checkOutsideData checks the resource's outsideData against its kind.
func (x *checker) checkOutsideData(r *resource) {
	if r.OutsideData == nil || x.stage == Revision {
		return
	}
	at := r.path.Child("outsideData")
	names, _ := r.authorsDataNames()
	x.checkReservable(r, at.Child("names"), names)
	for i, text := range names {
		if slices.Contains(knownkinds.ParsePath(text), knownkinds.EachItem) {
			x.reject(field.Invalid(at.Child("names").Index(i), text, x.about(r, "", "a name of data is a single value: reserve a list with unique")))
		}
	}
	if len(names) > 0 && r.deniesData() {
		x.reject(field.Forbidden(at.Child("names"), x.about(r, "", "an object that names data can't have holdsData: false")))
	}
}

func (r *resource) authorsDataNames() (paths []string, isSaid bool) {
	if r.OutsideData == nil || r.OutsideData.Names == nil {
		return nil, false
	}
	return *r.OutsideData.Names, true
}

func (r *resource) deniesData() bool { return r.HoldsData != nil && !*r.HoldsData }

// dataNames are those of the author, or else those of the kind's row. Neither unique nor shared changes what identifies data.
func (r *resource) dataNames() []knownkinds.Rule {
	if r.ExternalRef != nil || r.Target == v1alpha1.TargetConsumer || r.deniesData() {
		return nil
	}
	if paths, isSaid := r.authorsDataNames(); isSaid {
		return r.rulesFor(paths)
	}
	return knownkinds.DataNames(r.gvk(), r.rowCategories()...)
}

// withDataNames adds the author's names of data to the reserved ones, and says of each what it means for data.
func (r *resource) withDataNames(rules []knownkinds.Rule) []knownkinds.Rule {
	_, isSaid := r.authorsDataNames()
	ofData := r.dataNames()
	for _, rule := range ofData {
		if isSaid && !hasRule(rules, rule) {
			rules = append(rules, rule)
		}
	}
	for i, rule := range rules {
		rules[i].OfData = hasRule(ofData, rule)
		rules[i].MayBeOfData = rule.IsAuthors && !rule.IsList() && !isSaid && len(ofData) == 0
		rules[i].DeletedWithChild = r.OutsideData != nil && r.OutsideData.DeletedWithChild
	}
	return rules
}

func hasRule(rules []knownkinds.Rule, rule knownkinds.Rule) bool {
	return slices.ContainsFunc(rules, func(other knownkinds.Rule) bool { return slices.Equal(other.Fields[0], rule.Fields[0]) })
}
