package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/metadata"
)

// completeInstances completes TYPE/NAME: first the kinds that the workspace serves in groups other than Kubernetes' own, then names.
func completeInstances(kubectl *genericclioptions.ConfigFlags) cobra.CompletionFunc {
	return func(command *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		kind, _, slash := strings.Cut(typed, "/")
		switch {
		case len(args) == 0 && !slash:
			return kindsFor(kubectl, typed), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		case slash:
			return namesFor(command.Context(), kubectl, kind, kind+"/"), cobra.ShellCompDirectiveNoFileComp
		default:
			return namesFor(command.Context(), kubectl, args[0], ""), cobra.ShellCompDirectiveNoFileComp
		}
	}
}

// kindsFor are the plural names of the workspace's own kinds.
func kindsFor(kubectl *genericclioptions.ConfigFlags, typed string) []cobra.Completion {
	client, err := kubectl.ToDiscoveryClient()
	if err != nil {
		return nil
	}
	lists, _ := client.ServerPreferredResources() // of groups that can be reached
	var kinds []cobra.Completion
	for _, list := range lists {
		gv, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil || !strings.Contains(gv.Group, ".") || strings.HasSuffix(gv.Group, ".k8s.io") || strings.HasSuffix(gv.Group, ".kcp.io") {
			continue
		}
		for _, resource := range list.APIResources {
			if strings.HasPrefix(resource.Name, typed) {
				kinds = append(kinds, resource.Name+"/")
			}
		}
	}
	return kinds
}

func namesFor(ctx context.Context, kubectl *genericclioptions.ConfigFlags, kind, prefix string) []cobra.Completion {
	mapper, err := kubectl.ToRESTMapper()
	if err != nil {
		return nil
	}
	resource, err := mapper.ResourceFor(schema.ParseGroupResource(kind).WithVersion(""))
	if err != nil {
		return nil
	}
	namespace, err := namespaceFor(kubectl, mapper, resource)
	if err != nil {
		return nil
	}
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return nil
	}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	list, err := client.Resource(resource).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil
	}
	names := make([]cobra.Completion, 0, len(list.Items))
	for _, item := range list.Items {
		names = append(names, prefix+item.Name)
	}
	return names
}

// namespaceFor is the user's namespace, or none for a cluster-scoped resource.
func namespaceFor(kubectl *genericclioptions.ConfigFlags, mapper meta.RESTMapper, resource schema.GroupVersionResource) (string, error) {
	kind, err := mapper.KindFor(resource)
	if err != nil {
		return "", err
	}
	mapping, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil || mapping.Scope.Name() == meta.RESTScopeNameRoot {
		return "", err
	}
	namespace, _, err := kubectl.ToRawKubeConfigLoader().Namespace()
	return namespace, err
}
