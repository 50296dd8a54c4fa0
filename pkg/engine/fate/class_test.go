package fate

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// planned is a child in the namespace team, or that namespace.
func planned(group, kind string, holdsData *bool) Child {
	resource := schema.GroupResource{Group: group, Resource: strings.ToLower(kind) + "s"}
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: resource, Namespace: "team", Name: "a"}
	if resource == namespaces {
		key.Namespace, key.Name = "", "team"
	}
	gvk := schema.GroupVersionKind{Group: group, Version: "v1", Kind: kind}
	return Child{
		Key: key, Kind: gvk, ID: kind, Planned: true,
		Resource: &Resource{GroupResource: resource, HoldsData: holdsData, Stateless: knownkinds.HoldsNoData(gvk), Policy: v1alpha1.DeletionDelete},
	}
}

// recorded is the child as an instance without safeguards has stored it.
func recorded(child Child) Child {
	child.Recorded = child.Class()
	child.Planned = false
	return child
}

func with(child Child, change func(*Child)) Child {
	child.Resource, child.Live = new(*child.Resource), &unstructured.Unstructured{}
	change(&child)
	return child
}

var (
	database = planned("example.org", "Database", nil)
	route    = planned("gateway.networking.k8s.io", "HTTPRoute", nil)
	password = planned("", "Secret", new(true))
	settings = planned("", "ConfigMap", nil)
	space    = planned("", "Namespace", new(false))

	retaining = Instance{DataPolicy: v1alpha1.DeletionRetain}
	protected = Instance{Protected: true}
)

func TestClasses(t *testing.T) {
	finalized := func(c *Child) { c.Live.SetFinalizers([]string{"example.org/volumes"}) }
	borrowed := func(c *Child) { v1alpha1.Annotate(c.Live, v1alpha1.AnnotationBorrowed, "true") }
	marked := func(c *Child) { v1alpha1.Annotate(c.Live, v1alpha1.AnnotationHoldsData, "true") }
	wasRetained := func(c *Child) { c.Recorded.Policy = v1alpha1.DeletionRetain }
	cascade := Instance{OrphansChildren: true}
	for name, c := range map[string]struct {
		instance Instance
		children []Child
		first    string
	}{
		"no sign and no safeguard":        {Instance{}, []Child{database}, "assumed/Detected/Delete"},
		"protected":                       {protected, []Child{database}, "true/Presumed/Delete"},
		"retained beside a password":      {retaining, []Child{database, password}, "true/Presumed/Retain"},
		"retained after it was recorded":  {retaining, []Child{recorded(password)}, "true//Retain"},
		"a built-in kind":                 {retaining, []Child{settings}, "false//Delete"},
		"a route alone":                   {retaining, []Child{route}, "true/Presumed/Retain"},
		"a route beside presumed data":    {retaining, []Child{route, database}, "true/Presumed/Retain"},
		"a route beside assumed data":     {retaining, []Child{route, with(database, func(c *Child) { c.Resource.Exported = true })}, "true/Presumed/Retain"},
		"a route beside data":             {retaining, []Child{route, password}, "false/Detected/Delete"},
		"a route with a finalizer":        {retaining, []Child{with(route, finalized), password}, "true/Detected/Retain"},
		"a finalizer in its collection":   {Instance{}, []Child{database, with(database, finalized)}, "true/Detected/Delete"},
		"replaceable":                     {protected, []Child{with(database, func(c *Child) { c.Resource.Replaceable = true })}, "false/Detected/Delete"},
		"only the object knows":           {retaining, []Child{with(recorded(settings), marked)}, "true//Retain"},
		"a plan ends a policy":            {Instance{}, []Child{with(password, wasRetained)}, "true//Delete"},
		"a wait ends no policy":           {Instance{}, []Child{with(recorded(password), wasRetained)}, "true//Retain"},
		"a revision keeps while it waits": {Instance{}, []Child{with(recorded(settings), func(c *Child) { c.Resource.Policy = "Orphan" })}, "false//Orphan"},
		"around data that waits":          {retaining, []Child{space, recorded(password), settings}, "false/Declared/Retain"},
		"around a released child":         {Instance{}, []Child{with(space, func(c *Child) { c.HoldsReleased = true })}, "false/Declared/Orphan"},
		"borrowed":                        {Instance{}, []Child{with(settings, borrowed)}, "false//Orphan"},
		"around a borrowed child":         {Instance{}, []Child{space, with(settings, borrowed)}, "false/Declared/Orphan"},
		"no cascade, on the host":         {cascade, []Child{settings}, "false//Delete"},
		"no cascade, at the consumer":     {cascade, []Child{with(settings, func(c *Child) { c.Key.Target = v1alpha1.TargetConsumer })}, "false//Orphan"},
	} {
		class := Classify(c.instance, c.children...)[0]
		if got := fmt.Sprintf("%s/%s/%s", class.Mark, class.Basis, class.Policy); got != c.first {
			t.Errorf("%s: got %s, want %s", name, got, c.first)
		}
	}
}

func TestABorrowedChildKeepsNoOtherOfItsCollection(t *testing.T) {
	own := settings.Class()
	if got := Common(own, []Class{own.ForObject(nil, true), own}); got != own {
		t.Errorf("got %+v, want %+v", got, own)
	}
}

func TestDataThatMayHaveBeenCreatedBeforeACrashNeedsConsent(t *testing.T) {
	for reason, want := range map[string]bool{v1alpha1.ReasonNotWritten: true, v1alpha1.ReasonQuotaExceeded: false} {
		if got := NeedsConsent(v1alpha1.ComposedResource{Name: "disk", HoldsData: v1alpha1.DataHeld, Reason: reason}); got != want {
			t.Errorf("%s: got %t", reason, got)
		}
	}
}

func TestAParentsPolicyPresumesDataInANestedInstance(t *testing.T) {
	for mark, want := range map[[2]string]v1alpha1.DataMark{
		{v1alpha1.AnnotationDeletionPolicy, "Delete"}: v1alpha1.DataAssumed,
		{v1alpha1.AnnotationDeletionPolicy, "Retain"}: v1alpha1.DataHeld,
		{v1alpha1.AnnotationReleasedBy, "parent"}:     v1alpha1.DataHeld,
		{v1alpha1.AnnotationInstanceKept, "true"}:     v1alpha1.DataHeld,
	} {
		nested := &unstructured.Unstructured{}
		v1alpha1.Annotate(nested, mark[0], mark[1])
		if got := Classify(InstanceOf(nested, []v1alpha1.DeletionPolicy{v1alpha1.DeletionDelete}), database)[0].Mark; got != want {
			t.Errorf("with %v, the mark is %q, want %q", mark, got, want)
		}
	}
}

func TestANestedInstanceInheritsAPolicyThatItsAPIAllows(t *testing.T) {
	const del, orphan, retain = v1alpha1.DeletionDelete, v1alpha1.DeletionOrphan, v1alpha1.DeletionRetain
	for name, c := range map[string]struct {
		marks map[string]string
		want  v1alpha1.DeletionPolicy
	}{
		"kept":                 {map[string]string{v1alpha1.AnnotationDeletionPolicy: "Orphan"}, orphan},
		"released":             {map[string]string{v1alpha1.AnnotationReleasedBy: "parent"}, orphan},
		"against its template": {map[string]string{v1alpha1.AnnotationDeletionPolicy: "Orphan", v1alpha1.AnnotationDataPolicy: "Delete"}, orphan},
		"its own keeps too":    {map[string]string{v1alpha1.AnnotationDeletionPolicy: "Orphan", v1alpha1.AnnotationDataPolicy: "Retain"}, retain},
		"forbidden":            {map[string]string{v1alpha1.AnnotationDeletionPolicy: "Retain"}, del},
	} {
		nested := &unstructured.Unstructured{}
		nested.SetAnnotations(c.marks)
		if got := InstanceOf(nested, []v1alpha1.DeletionPolicy{del, orphan}).DataPolicy; got != c.want || !KeepsData(nested) {
			t.Errorf("%s: the policy is %s, want %s, and its data to stay in any case", name, got, c.want)
		}
	}
}
