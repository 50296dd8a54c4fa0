package compose_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAHoldLastsWhileTheNewerChildrenCannotBeRead(t *testing.T) {
	f := restoredAfter(t, grow)
	f.settle()
	token := f.holdToken()
	f.providerProxy.Fail(func(response http.ResponseWriter, _ *http.Request) bool {
		response.WriteHeader(http.StatusServiceUnavailable)
		return true
	})
	result, err := f.composer.Apply(t.Context(), f.request(), f.store)
	f.succeeds(err)
	if token == "" || f.holdToken() != token || result.Err == nil {
		t.Errorf("the hold was %q and is %q, with the error %v", token, f.holdToken(), result.Err)
	}
}

func TestAHoldEndsWhenTheProviderRepeatsAnEdit(t *testing.T) {
	edit := func(f *fixture) {
		f.program = f.compile(strings.Replace(sized, `"16"`, `"17"`, 1))
		f.program.Revision = 2
		f.settle()
	}
	f := restoredAfter(t, edit)
	if f.settle(); f.holdToken() == "" {
		t.Fatal("the instance is not held")
	}
	if edit(f); f.holdToken() != "" {
		t.Error("the instance is still held")
	}
}

func TestARestoredInstanceCanAddAProtectionButEndsNoPolicy(t *testing.T) {
	f := restoredAfter(t, func(f *fixture) {
		f.annotateInstance(v1alpha1.AnnotationDataPolicy, string(v1alpha1.DeletionRetain))
		f.userWrites(nil)
	})
	want := f.child("store").Annotations
	want[v1alpha1.AnnotationInstanceProtected] = "true"
	f.annotateInstance(v1alpha1.AnnotationProtected, "true")
	f.succeeds(f.composer.Mark(t.Context(), f.request()))
	if got := f.child("store").Annotations; !maps.Equal(got, want) {
		t.Errorf("the child has the annotations %v, want %v", got, want)
	}
}

// The controller deletes the unlisted children of an instance that is not held.
func TestATeardownThatSparesDataAndHasToWaitHoldsTheInstance(t *testing.T) {
	f := newFixture(t, sized, map[string]any{"size": "1", "note": "a"})
	f.write()
	f.hold(f.child("note"), "example.org/wait")
	request, before := f.request(), f.providerVersions()
	request.Outdated = true
	done, _, err := f.composer.Teardown(t.Context(), request, f.store)
	f.succeeds(err)
	if after := f.providerVersions(); done || f.holdToken() == "" || after != before {
		t.Errorf("done: %t, with the hold %q. The provider has %s, and had %s", done, f.holdToken(), after, before)
	}
}
