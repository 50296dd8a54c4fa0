package lending

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

const (
	// reviewName is that of the objects that are dry-run. manifests/provider lets krop create no others.
	reviewName    = "krop-access-review"
	reviewVersion = "v1alpha1"
	// byKcp begins a denial by kcp's admission. Those of webhooks and policies go on with other words than the following.
	byKcp = `^\S+ "` + reviewName + `" is forbidden: `
)

var (
	notPermitted = regexp.MustCompile(byKcp + `(unable to create APIExportEndpointSlice: no permission|unable to use workspace type|` +
		`unable to create workspace "[^"]*": no permission to bind|` +
		`unable to find inherited workspace type|Internal error occurred: workspacetypes\S* "[^"]*" not found)`)
	// misplaced is about a type that does not fit below the provider's workspace. kcp checks that after the rights.
	misplaced = regexp.MustCompile(byKcp + `\[?workspace type \S+ (extends \S+ which )?(only allows|cannot have any) `)

	errReviewExists  = errors.New("the provider's workspace has an object named " + reviewName + ", which has to be deleted")
	errReviewChanged = errors.New("a webhook or a policy has changed " + reviewName)
)

// question is the smallest object for which kcp checks a reference.
type question struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     map[string]target `json:"spec"`
}

func questionFor(r Reference) (schema.GroupResource, question) {
	resource, kind, field := endpointSlices, "APIExportEndpointSlice", "export"
	if r.isType() {
		resource, kind, field = workspaces, "Workspace", "type"
	}
	return resource, question{
		TypeMeta: metav1.TypeMeta{APIVersion: resource.Group + "/" + reviewVersion, Kind: kind},
		Metadata: metav1.ObjectMeta{Name: reviewName},
		Spec:     map[string]target{field: r.to},
	}
}

// review says whether kcp lets a user write a reference. It dry-runs an apply, since RBAC can limit no other create to one name.
func review(ctx context.Context, user *rest.Config, r Reference) (bool, error) {
	client, err := discovery.NewDiscoveryClientForConfig(user)
	if err != nil {
		return false, err
	}
	resource, object := questionFor(r)
	body, err := json.Marshal(object)
	if err != nil {
		return false, err
	}
	var isNew bool
	result := client.RESTClient().Patch(types.ApplyYAMLPatchType).AbsPath("apis", resource.Group, reviewVersion, resource.Resource, reviewName).
		Param("dryRun", metav1.DryRunAll).Param("fieldManager", reviewName).Body(body).Do(ctx).WasCreated(&isNew)
	if err := result.Error(); err != nil {
		return isAllowedDespite(err)
	}
	if !isNew { // kcp does not check an update
		return false, errReviewExists
	}
	answer, _ := result.Raw()
	err = checkUnchanged(answer, Reference{from: resource, to: r.to})
	return err == nil, err
}

// checkUnchanged fails if kcp has admitted another reference than the one that it was asked about.
func checkUnchanged(answer []byte, asked Reference) error {
	admitted := &unstructured.Unstructured{}
	if err := admitted.UnmarshalJSON(answer); err != nil {
		return err
	}
	references, err := ReferencesOf(asked.from, admitted, "")
	if err != nil || !slices.Contains(references, asked) {
		return errReviewChanged
	}
	return nil
}

// isAllowedDespite reads the error of a review. It returns one that says nothing about the reference.
func isAllowedDespite(err error) (bool, error) {
	switch {
	case apierrors.IsInvalid(err), notPermitted.MatchString(err.Error()):
		return false, nil
	case misplaced.MatchString(err.Error()):
		return true, nil
	default:
		return false, err
	}
}
