package compose_test

import (
	"net/http"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func renameStore(f *fixture) {
	f.program = f.compile(strings.Replace(sized, "name: store", "name: vault", 1))
	f.program.Revision, f.program.AllowDataLoss = 2, map[string]int64{"store": 2}
	f.settle()
}

func TestARestoreDoesNotSwapRenamedDataForAnEmptyChild(t *testing.T) {
	confirm := func(f *fixture) {
		f.annotateInstance(v1alpha1.AnnotationConfirmRestore, f.holdToken())
		f.settle()
	}
	for name, c := range map[string]struct {
		wayOut   func(*fixture)
		children int
	}{"the latest blueprint": {renameStore, 2}, "a confirmation": {confirm, 3}} {
		t.Run(name, func(t *testing.T) {
			f := restoredAfter(t, renameStore)
			before := f.providerVersions()
			f.settle()
			if after := f.providerVersions(); f.holdToken() == "" || after != before {
				t.Fatalf("the hold is %q, and the children went from %s to %s", f.holdToken(), before, after)
			}
			c.wayOut(f)
			if left := f.configMaps(f.providerNamespace); f.holdToken() != "" || len(left) != c.children {
				t.Errorf("the hold is %q, and the provider has %v", f.holdToken(), left)
			}
		})
	}
}

func TestAFailedSearchKeepsTheSignOfARestore(t *testing.T) {
	f := restoredAfter(t, renameStore)
	before, lost := f.providerVersions(), rows(t, f.store.get())["store"][0].UID
	f.providerProxy.Fail(failing(func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/configmaps") }))
	result, err := f.composer.Apply(t.Context(), f.request(), f.store)
	f.succeeds(err)
	if uid := rows(t, f.store.get())["store"][0].UID; uid != lost || result.Err == nil {
		t.Errorf("the row has the UID %q and the error is %v, want %q and a retry", uid, result.Err, lost)
	}
	f.providerProxy.Fail(nil)
	f.settle()
	if after := f.providerVersions(); f.holdToken() == "" || after != before {
		t.Errorf("the hold is %q, and the children went from %s to %s", f.holdToken(), before, after)
	}
}

func TestAnInstanceThatIsAppliedAgainFindsItsRenamedData(t *testing.T) {
	older := strings.Replace(sized, "id: archive\n    target: provider\n    holdsData: true", "id: archive\n    target: provider", 1)
	latest := strings.Replace(older, "name: store", "name: vault", 1)
	f := lostInstance(t, latest)
	f.program = f.compile(older)
	f.program.Revision = 2
	f.expectHeldCreate()
	f.program = f.compile(latest)
	f.program.Revision = 3
	f.settle()
	f.expectNoHold()
}

func TestNewDataWaitsForTheMarkOnItsOrphanUnlessThatIsRefused(t *testing.T) {
	for code, waits := range map[int]bool{
		http.StatusServiceUnavailable: true, http.StatusInternalServerError: true, http.StatusConflict: true, http.StatusForbidden: false,
	} {
		t.Run(http.StatusText(code), func(t *testing.T) {
			f := restoredAfter(t, func(f *fixture) {
				f.program = f.compile(strings.Replace(sized, "name: store", "name: vault", 1))
				f.program.Revision = 2
				f.providerProxy.Fail(func(w http.ResponseWriter, r *http.Request) bool {
					if r.Method == http.MethodPut {
						w.WriteHeader(code)
					}
					return r.Method == http.MethodPut
				})
				result, err := f.composer.Apply(t.Context(), f.request(), f.store)
				f.succeeds(err)
				if names := f.configMaps(f.providerNamespace); result.Err == nil || (len(names) == 2) != waits {
					t.Fatalf("the provider has %v, and the error is %v", names, result.Err)
				}
				f.providerProxy.Fail(nil)
				f.settle()
				if names := f.configMaps(f.providerNamespace); len(names) != 3 {
					t.Fatalf("after the next pass, the provider has %v", names)
				}
			})
			f.settle()
			if waits && f.holdToken() == "" {
				t.Error("a restore returns to the orphan without a hold")
			}
		})
	}
}
