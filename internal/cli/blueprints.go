package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/resource"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// blueprintOf reads the blueprint that the arguments name, as kubectl get does: rgd/databases, or rgd databases.
func blueprintOf(kubectl *genericclioptions.ConfigFlags, args []string) (*v1alpha1.ResourceGraphDefinition, error) {
	found, _, err := find(kubectl, args)
	if err != nil {
		return nil, withTypeHint(err, args)
	}
	blueprint, err := onlyBlueprint(found)
	return blueprint, withTypeHint(err, args)
}

// withTypeHint is for those who give only the name of a blueprint, which kubectl takes for a type.
func withTypeHint(err error, args []string) error {
	if err == nil || len(args) != 1 || strings.Contains(args[0], "/") || slices.Contains([]string{"rgd", "rgds"}, args[0]) ||
		strings.HasPrefix(args[0], "resourcegraphdefinition") {
		return err
	}
	return fmt.Errorf("%w; if that is the name of a blueprint, write rgd/%s", err, args[0])
}

func onlyBlueprint(found []*resource.Info) (*v1alpha1.ResourceGraphDefinition, error) {
	if len(found) != 1 {
		return nil, fmt.Errorf("name one blueprint: there are %d", len(found))
	}
	object, _ := found[0].Object.(*unstructured.Unstructured)
	if object == nil || object.GroupVersionKind() != v1alpha1.GroupVersion.WithKind("ResourceGraphDefinition") {
		return nil, fmt.Errorf("%s is not a blueprint", found[0].ObjectName())
	}
	return asBlueprint(object)
}

func asBlueprint(object *unstructured.Unstructured) (*v1alpha1.ResourceGraphDefinition, error) {
	return v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
}

func completeBlueprints(kubectl *genericclioptions.ConfigFlags) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return namesFor(command.Context(), kubectl, blueprints.GroupResource().String(), "rgd/"), cobra.ShellCompDirectiveNoFileComp
	}
}

var blueprints = v1alpha1.GroupVersion.WithResource("resourcegraphdefinitions")
