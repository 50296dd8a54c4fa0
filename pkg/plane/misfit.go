package plane

import (
	"cmp"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

const untypedPatch = "failed to create typed patch object"

// misfits are the ways in which API servers say that an object doesn't fit the schema of its kind. They answer 400 or 500, and name the
// fields only in the message.
var misfits = []struct {
	says string
	// fields matches each path, and what is wrong with it unless the field is unknown.
	fields *regexp.Regexp
}{
	{untypedPatch, regexp.MustCompile(`(?m)(?:\): |^\s+)\.(\S+): (.+)$`)},
	{"strict decoding error", regexp.MustCompile(`unknown field "([^"]+)"()`)},
}

// asInvalid turns such an answer into a 422 with causes. Other errors stay as they are.
func asInvalid(object *unstructured.Unstructured, err error) error {
	status, answered := answer(err)
	if !answered || apierrors.IsInvalid(err) {
		return err
	}
	var fields field.ErrorList
	for _, misfit := range misfits {
		if strings.Contains(status.Message, misfit.says) {
			for _, match := range misfit.fields.FindAllStringSubmatch(status.Message, -1) {
				fields = append(fields, field.Forbidden(field.NewPath(match[1]), cmp.Or(match[2], "field not declared in schema")))
			}
		}
	}
	if len(fields) == 0 {
		return err
	}
	return managedfields.MarkRepeats(apierrors.NewInvalid(object.GroupVersionKind().GroupKind(), object.GetName(), fields))
}
