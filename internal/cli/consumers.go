package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/tools/pager"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func newConsumersCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var output string
	var onlyNotReady bool
	command := &cobra.Command{
		Use:   "consumers [rgd/NAME]",
		Short: "List the workspaces that have instances of a blueprint",
		Long: `List the workspaces that have instances of a blueprint. Each row shows the revisions, states and API versions
of a workspace's instances. Up to ten instances that are not ready follow on standard error, with their causes.
So do warnings about ready ones, such as an outdated status, and the bindings that grant more than the blueprint needs.

Without a name, the command covers all blueprints of the workspace.
You need get and list on apiexports/content.`,
		Example: `  krop consumers rgd/databases

  # All instances that are not ready, and why
  krop consumers rgd/databases --not-ready

  # The same for all blueprints
  krop consumers --not-ready`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) == 0 {
				all := allConsumers{kubectl: kubectl, out: command.OutOrStdout(), stderr: command.ErrOrStderr(), output: output, onlyNotReady: onlyNotReady}
				return all.report(command.Context())
			}
			blueprint, err := blueprintOf(kubectl, args)
			if err != nil {
				return err
			}
			found, err := consumersOf(command.Context(), kubectl, blueprint)
			if err != nil {
				return err
			}
			err = reportConsumers(command.OutOrStdout(), command.ErrOrStderr(), found, output, onlyNotReady)
			if err != nil || output != "" || onlyNotReady {
				return err
			}
			return noteWideBindings(command.Context(), command.ErrOrStderr(), kubectl, blueprint)
		},
		ValidArgsFunction: completeBlueprints(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVarP(&output, "output", "o", "", "Output format: json or yaml; text if empty.")
	own.BoolVar(&onlyNotReady, "not-ready", false, "List all instances that are not ready. With --output, list only the workspaces that have one.")
	describe(command, own, kubectl)
	return command
}

// noteWideBindings does not fail if bindings can't be read: the table needs fewer rights and shards.
func noteWideBindings(ctx context.Context, stderr io.Writer, kubectl *genericclioptions.ConfigFlags, blueprint *v1alpha1.ResourceGraphDefinition) error {
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return err
	}
	wide, err := kcp.WideBindingsOf(ctx, config, blueprint)
	for _, binding := range wide {
		fmt.Fprintln(stderr, binding)
	}
	if err != nil {
		fmt.Fprintln(stderr, "not checked: what the bindings grant:", err)
	}
	return nil
}

// consumer is a workspace with what its instances have. Maps count instances.
type consumer struct {
	// Blueprint is only set in a report on all blueprints.
	Blueprint string         `json:"blueprint,omitempty"`
	Workspace string         `json:"workspace"`
	Path      string         `json:"path"`
	Instances int            `json:"instances"`
	Revisions map[string]int `json:"revisions"`
	States    map[string]int `json:"states"`
	// Versions are the API versions in which users have written them.
	Versions map[string]int              `json:"versions"`
	NotReady []v1alpha1.NotReadyInstance `json:"notReady,omitempty"`
	// Warnings are conditions that need attention, whether or not their instances are ready.
	Warnings []v1alpha1.NotReadyInstance `json:"warnings,omitempty"`
}

// consumersOf counts the instances of each workspace, and sorts the workspaces by path.
func consumersOf(ctx context.Context, kubectl *genericclioptions.ConfigFlags, blueprint *v1alpha1.ResourceGraphDefinition) ([]*consumer, error) {
	if blueprint.Status.ExportedAPI == "" {
		return nil, errors.New("the blueprint is not published yet")
	}
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	instances, err := kcp.InstancesOf(config, blueprint)
	if err != nil {
		return nil, err
	}
	found, paths := map[string]*consumer{}, kcp.ConsumerPathsOf(ctx, config, blueprint)
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return instances.List(ctx, options)
	})
	err = pages.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		instance := item.(*unstructured.Unstructured)
		workspace := logicalcluster.From(instance).String()
		if found[workspace] == nil {
			found[workspace] = &consumer{
				Workspace: workspace, Path: paths.Of(logicalcluster.From(instance)).String(),
				Revisions: map[string]int{}, States: map[string]int{}, Versions: map[string]int{},
			}
		}
		found[workspace].add(instance)
		return nil
	})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("kcp lists the instances of an API only while a workspace binds it; krop orphans and krop why rgd/%s show what is left: %w", blueprint.Name, err)
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *consumer) int { return strings.Compare(a.Path, b.Path) }), err
}

func (c *consumer) add(instance *unstructured.Unstructured) {
	c.Instances++
	c.Revisions[strconv.FormatInt(engine.RevisionOf(instance), 10)]++
	c.States[string(readiness.StateOf(instance))]++
	c.Versions[writtenVersion(instance)]++
	c.Warnings = append(c.Warnings, rollout.NoticesOf(instance)...)
	if found := rollout.NotReadyOf(instance); found != nil {
		c.NotReady = append(c.NotReady, *found)
	}
}

// writtenVersion is the API version in which somebody has last written the instance's spec.
func writtenVersion(instance *unstructured.Unstructured) string {
	version, last := instance.GetAPIVersion(), metav1.Time{}
	for _, entry := range instance.GetManagedFields() {
		if entry.Subresource == "" && entry.Time != nil && !entry.Time.Before(&last) {
			version, last = entry.APIVersion, *entry.Time
		}
	}
	return version[strings.LastIndex(version, "/")+1:]
}

func reportConsumers(out, stderr io.Writer, consumers []*consumer, output string, onlyNotReady bool) error {
	err := printReport(out, stderr, consumers, output, onlyNotReady)
	if err != nil || output != "" {
		return err
	}
	return noteWarnings(stderr, consumers, onlyNotReady)
}

func printReport(out, stderr io.Writer, consumers []*consumer, output string, onlyNotReady bool) error {
	if onlyNotReady {
		consumers = slices.DeleteFunc(slices.Clone(consumers), func(each *consumer) bool { return len(each.NotReady) == 0 })
	}
	switch {
	case output != "":
		return printConsumers(out, consumers, output)
	case !onlyNotReady:
		return errors.Join(printConsumers(out, consumers, output), noteNotReady(stderr, consumers))
	case len(consumers) == 0:
		_, err := fmt.Fprintln(stderr, "All instances are ready.")
		return err
	default:
		return printNotReady(out, consumers, notReadyIn(consumers))
	}
}

func printConsumers(out io.Writer, consumers []*consumer, output string) error {
	switch output {
	case "":
	case "json":
		return printJSON(out, map[string]any{"items": consumers})
	case "yaml":
		return printYAML(out, map[string]any{"items": consumers})
	default:
		return fmt.Errorf("--output: %q is not a format; use one of %v", output, []string{"json", "yaml"})
	}
	if len(consumers) == 0 {
		_, err := fmt.Fprintln(out, "No workspace has instances.")
		return err
	}
	table := printers.GetNewTabWriter(out)
	_, _ = fmt.Fprintln(table, "WORKSPACE\tINSTANCES\tREVISION\tSTATE\tVERSION\tID")
	for _, each := range consumers {
		_, _ = fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\t%s\n", each.Path, each.Instances, sharesOf(each.Revisions), sharesOf(each.States), sharesOf(each.Versions), each.Workspace)
	}
	return table.Flush()
}

// sharesOf is "ACTIVE", or "ACTIVE (3), ERROR (1)" if instances differ.
func sharesOf(numbers map[string]int) string {
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(numbers)) {
		if len(numbers) == 1 {
			return name
		}
		texts = append(texts, fmt.Sprintf("%s (%d)", name, numbers[name]))
	}
	return strings.Join(texts, ", ")
}
