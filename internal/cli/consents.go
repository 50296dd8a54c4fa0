package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// consentFlags allow a harmful change for one write.
type consentFlags struct {
	breaking bool
	dataLoss []string
}

func (c *consentFlags) addTo(flags *pflag.FlagSet) {
	flags.BoolVar(&c.breaking, "allow-breaking-changes", false, "Let this one change remove or narrow fields of an API that is in use.")
	flags.StringSliceVar(&c.dataLoss, "allow-data-loss", nil, "Let this one change delete the data of these resources.")
}

func (c *consentFlags) annotations() map[string]string {
	given := map[string]string{}
	if c.breaking {
		given[v1alpha1.AnnotationAllowBreakingOnce] = "true"
	}
	if len(c.dataLoss) > 0 {
		given[v1alpha1.AnnotationAllowDataLossOnce] = strings.Join(c.dataLoss, ",")
	}
	return given
}

// explain names the flag for each annotation that a rejection asks for.
func (*consentFlags) explain(err error) error {
	rejection, is := errors.AsType[*apierrors.StatusError](err)
	if !is || rejection.ErrStatus.Details == nil {
		return err
	}
	flags := sets.New[string]()
	for _, cause := range rejection.ErrStatus.Details.Causes {
		switch cause.Field {
		case consent.Breaking.Field().String():
			flags.Insert("--allow-breaking-changes")
		case consent.DataLoss.Field().String():
			flags.Insert("--allow-data-loss=RESOURCES")
		}
	}
	if flags.Len() == 0 {
		return err
	}
	return fmt.Errorf("%w\nTo allow it for this change only, run the command again with %s", err, strings.Join(sets.List(flags), " "))
}

// packageRequest asks for a revision of a Package by an annotation. krop stores neither that nor the consents.
func (c *consentFlags) packageRequest(client resource.RESTClient, of *v1alpha1.Package, key, value string) (*rest.Request, error) {
	annotations := c.annotations()
	annotations[key] = value
	patch, err := json.Marshal(map[string]metav1.ObjectMeta{"metadata": {UID: of.UID, Annotations: annotations}})
	return client.Patch(types.MergePatchType).Resource(packageResources.Resource).Name(of.Name).Body(patch), err
}

// patchBlueprint applies the operations of a JSON patch with the consents, which krop does not store.
func (c *consentFlags) patchBlueprint(ctx context.Context, client dynamic.Interface, blueprint metav1.Object, operations []map[string]any) error {
	for key, value := range c.annotations() {
		path := "/metadata/annotations/" + strings.ReplaceAll(key, "/", "~1") // each blueprint has the annotation of its cluster
		operations = append(operations, map[string]any{"op": "add", "path": path, "value": value})
	}
	patch, err := json.Marshal(operations)
	if err != nil {
		return err
	}
	// A server of an earlier release would drop schema.kept, and the consumers' values with it.
	options := metav1.PatchOptions{FieldValidation: metav1.FieldValidationStrict}
	_, err = client.Resource(blueprints).Patch(ctx, blueprint.GetName(), types.JSONPatchType, patch, options)
	return err
}
