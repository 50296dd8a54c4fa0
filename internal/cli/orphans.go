package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/orphantext"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// orphanPrefix is before the name of an Orphan, as kubectl takes it.
const orphanPrefix = "orphan/"

var orphanFormats = []string{"json", "yaml", "name"}

type orphansOptions struct {
	orphanScope
	blueprint, output string
}

func newOrphansCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := &orphansOptions{orphanScope: orphanScope{kubectl: kubectl}}
	command := &cobra.Command{
		Use:   "orphans",
		Short: "List what krop keeps because nobody has asked to delete it",
		Long: `List orphans: instances, children and blueprints that are no longer in use, but that nobody has asked to delete.
Each row says why the object is an orphan, and how long it stays. If the cause goes away, for example because a
missing APIBinding is restored, krop uses the object again.

Providers see the orphans of their own blueprints. Administrators see all with --all-providers.
To delete orphans, run krop orphans delete.`,
		Example: `  krop orphans --blueprint databases
  krop orphans --all-providers
  krop orphans delete NAME --dry-run`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return options.run(command.Context(), command.OutOrStdout())
		},
	}
	own := options.flags()
	own.StringVar(&options.blueprint, "blueprint", "", "List only the orphans of the blueprint with this name.")
	own.StringVarP(&options.output, "output", "o", "", "Output format: json, yaml or name; a table if empty.")
	describe(command, own, kubectl)
	command.AddCommand(newDeleteOrphansCommand(kubectl))
	return command
}

func (o *orphansOptions) run(ctx context.Context, out io.Writer) error {
	if o.output != "" && !slices.Contains(orphanFormats, o.output) {
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, orphanFormats)
	}
	list, err := o.list(ctx)
	if err != nil {
		return err
	}
	if o.blueprint != "" {
		list.Items = slices.DeleteFunc(list.Items, func(each v1alpha1.Orphan) bool { return each.Spec.Blueprint != o.blueprint })
	}
	return o.print(out, list)
}

func (o *orphansOptions) print(out io.Writer, list *v1alpha1.OrphanList) error {
	switch {
	case o.output == "json":
		return printJSON(out, list)
	case o.output == "yaml":
		return printYAML(out, list)
	case o.output == "name":
		for _, each := range list.Items {
			if _, err := fmt.Fprintln(out, orphanPrefix+each.Name); err != nil {
				return err
			}
		}
		return nil
	case len(list.Items) == 0:
		_, err := fmt.Fprintln(out, "No orphans found.")
		return err
	default:
		several := list.Items[0].Spec.Export.Cluster != list.Items[len(list.Items)-1].Spec.Export.Cluster
		return orphantext.Table{Now: time.Now(), Providers: o.allProviders || several}.Write(out, list.Items)
	}
}

// orphanScope says in which workspace a command looks for orphans.
type orphanScope struct {
	kubectl      *genericclioptions.ConfigFlags
	allProviders bool
	workspace    string
}

func (s *orphanScope) flags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("orphans", pflag.ContinueOnError)
	flags.BoolVarP(&s.allProviders, "all-providers", "A", false,
		"For administrators: use krop's own workspace "+kcp.DefaultHome.String()+", which has the orphans of all providers.")
	flags.StringVar(&s.workspace, "workspace", "", "Use the workspace with this path: a provider's, or krop's own if krop bootstrap was given another path.")
	return flags
}

func (s *orphanScope) client() (dynamic.ResourceInterface, error) {
	config, err := s.kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	if s.allProviders || s.workspace != "" {
		path, valid := logicalcluster.NewValidatedPath(cmp.Or(s.workspace, kcp.DefaultHome.String()))
		if !valid {
			return nil, fmt.Errorf("--workspace: %q is not the path of a workspace", s.workspace)
		}
		server, err := plane.KcpUser(config)
		if err != nil {
			return nil, err
		}
		config.Host = server.Host + path.RequestPath()
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return client.Resource(v1alpha1.GroupVersion.WithResource("orphans")), nil
}

// list reads all orphans, and sorts them.
func (s *orphanScope) list(ctx context.Context) (*v1alpha1.OrphanList, error) {
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	list := &v1alpha1.OrphanList{Items: []v1alpha1.Orphan{}}
	list.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("OrphanList"))
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return client.List(ctx, options)
	})
	err = pages.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		orphan, err := asOrphan(item.(*unstructured.Unstructured))
		list.Items = append(list.Items, orphan)
		return err
	})
	orphantext.Sort(list.Items)
	return list, explainUnservedOrphans(err)
}

func asOrphan(object *unstructured.Unstructured) (orphan v1alpha1.Orphan, err error) {
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &orphan)
	orphan.ManagedFields = nil
	return orphan, err
}

func explainUnservedOrphans(err error) error {
	if plane.IsNotServed(err) {
		return errors.New("this workspace does not serve orphans: use a provider's workspace or --all-providers; after an upgrade, the administrator has to run krop bootstrap again")
	}
	return err
}
