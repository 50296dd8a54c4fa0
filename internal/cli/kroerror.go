package cli

import (
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
)

// isKroBlueprint says whether files could not be read because one has kro's kind, which the workspace does not serve.
func isKroBlueprint(err error) bool {
	if several, is := errors.AsType[utilerrors.Aggregate](err); is { // it has no Unwrap
		return slices.ContainsFunc(several.Errors(), isKroBlueprint)
	}
	unknown, is := errors.AsType[*meta.NoKindMatchError](err)
	return is && unknown.GroupKind == schema.FromAPIVersionAndKind(kroVersion, "ResourceGraphDefinition").GroupKind()
}
