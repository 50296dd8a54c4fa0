package lending

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// answers are forced ones of kcp, for the provider "here".
type answers struct {
	// scope is what an impersonated user is confined to.
	scope string
	// code and admitted are the status of that user's review, and the export in it. krop itself may refer to everything.
	code     int
	admitted string
	// binder has bound the export bound in the provider's workspace.
	binder, bound string
}

func (a answers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.Header.Get("Impersonate-User") == "" {
		a.scope, a.code, a.admitted = "", http.StatusCreated, "a"
	}
	switch path.Base(r.URL.Path) {
	case "cluster":
		fmt.Fprint(w, `{"kind": "LogicalCluster", "metadata": {"annotations": {"kcp.io/cluster": "other"}}}`)
	case "selfsubjectreviews":
		fmt.Fprintf(w, `{"status": {"userInfo": {"username": "krop", "extra": {%q: ["cluster:%s"]}}}}`, scopesKey, a.scope)
	case "apibindings":
		fmt.Fprintf(w, `{"kind": "APIBindingList", "items": [{"spec": {"reference": {"export": {"path": "root:other", "name": %q}}},
			"metadata": {"managedFields": [{"manager": %q, "fieldsV1": {"f:spec": {"f:reference": {"f:export": {"f:name": {}}}}}}]}}]}`, a.bound, a.binder)
	case reviewName:
		w.WriteHeader(a.code)
		if a.code == http.StatusForbidden {
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 403, "message": %q}`,
				apierrors.NewForbidden(endpointSlices, reviewName, errors.New("unable to create APIExportEndpointSlice: no permission")))
			return
		}
		fmt.Fprintf(w, `{"kind": "APIExportEndpointSlice", "spec": {"export": {"path": "root:other", "name": %q}}}`, a.admitted)
	}
}

func TestAnotherWorkspacesExportNeedsKcpsConsentForTheProvider(t *testing.T) {
	const forbidden, undecided = metav1.StatusReasonForbidden, metav1.StatusReasonServiceUnavailable
	denied := func(binder, bound string) answers {
		return answers{scope: "here", code: http.StatusForbidden, binder: binder, bound: bound}
	}
	for name, c := range map[string]struct {
		from schema.GroupResource
		kcp  answers
		want metav1.StatusReason
	}{
		"offered":                 {bindings, answers{scope: "here", code: http.StatusCreated, admitted: "a"}, ""},
		"not offered":             {bindings, denied("", ""), forbidden},
		"krop is not confined":    {bindings, answers{code: http.StatusCreated, admitted: "a"}, undecided},
		"the review is an update": {bindings, answers{scope: "here", code: http.StatusOK, admitted: "a"}, undecided},
		"the review is changed":   {bindings, answers{scope: "here", code: http.StatusCreated, admitted: "b"}, undecided},
		"bound by a user":         {workspaceTypes, denied("kubectl", "a"), ""},
		"bound by krop":           {workspaceTypes, denied(OperationManagerPrefix+"1", "a"), forbidden},
		"another export is bound": {workspaceTypes, denied("kubectl", "b"), forbidden},
		"a second binding":        {bindings, denied("kubectl", "a"), forbidden},
	} {
		server := httptest.NewServer(c.kcp)
		err := NewProvider(&rest.Config{Host: server.URL + "/clusters/here"}, "here").Check(t.Context(), Reference{c.from, target{"root:other", "a"}})
		server.Close()
		if apierrors.ReasonForError(err) != c.want || (err == nil) != (c.want == "") {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestAMalformedPathIsNeverSentToKcp(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("asked for %s", r.URL) }))
	defer server.Close()
	err := NewProvider(&rest.Config{Host: server.URL + "/clusters/here"}, "here").Check(t.Context(), Reference{bindings, target{"other/../here", "a"}})
	if !apierrors.IsForbidden(err) {
		t.Errorf("got %v", err)
	}
}

func TestAnUpdateIsCheckedForTheReferencesThatItAdds(t *testing.T) {
	wanted := []Reference{{workspaceTypes, target{"here", "a"}}, {workspaceTypes, target{"other", "a"}}}
	if got := Added(wanted, withSpec(t, "defaultAPIBindings: [{export: a}]"), "here"); !slices.Equal(got, wanted[1:]) {
		t.Errorf("got %v", got)
	}
}
