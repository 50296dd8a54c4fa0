package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/internal/progress"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// bindTimeout is many times what kcp takes for a binding. With --timeout=0, it still bounds the wait for an export's claims.
const bindTimeout = 30 * time.Second

type bindOptions struct {
	kubectl *genericclioptions.ConfigFlags
	print   *genericclioptions.PrintFlags
	name    string
	reject  []string
	claims  string
	roles   bool
	dryRun  string
	timeout time.Duration
}

func newBindCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := bindOptions{kubectl: kubectl, print: genericclioptions.NewPrintFlags("").WithTypeSetter(runtime.NewScheme())}
	command := &cobra.Command{
		Use:   "bind WORKSPACE:EXPORT",
		Short: "Bring an API into your workspace",
		Long: `Bring an API into your workspace. The command lists the API's permission claims, which say what the provider
may do in your workspace, and accepts them in an APIBinding. Run it again to accept claims that were added later.
That also accepts claims that you have rejected, unless --reject names them again.

If the API creates Secrets and reads none of yours, a new binding grants access only to the Secrets that the API
creates. If a later version of the API needs more, running the command again widens the claim.`,
		Example: `  krop bind root:provider:databases.db.example.org

  # Only show the APIBinding
  krop bind root:provider:databases.db.example.org --dry-run=client -o yaml

  # Only with access to the objects that the API creates, wherever that is enough
  krop bind root:provider:databases.db.example.org --claims=own

  # Without access to Secrets
  krop bind root:provider:databases.db.example.org --reject secrets

  # Let everybody use the API who has the role view, edit or admin in your workspace
  krop bind root:provider:databases.db.example.org --roles`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			return options.run(command.Context(), command.OutOrStdout(), command.ErrOrStderr(), args[0])
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVar(&options.name, "name", "", "Name of the APIBinding. The default is the name of the existing binding, or else the first part of the export's name.")
	own.StringSliceVar(&options.reject, "reject", nil, "Claims to reject, by resource, such as secrets or deployments.apps, or * for all.")
	own.StringVar(&options.claims, "claims", "", `"all" or "own": grant access to all objects of the claimed kinds, or only to the API's own where that is enough. By default, new claims get "own" for Secrets and "all" for other kinds.`)
	own.BoolVar(&options.roles, "roles", false, "Also create ClusterRoles, so that whoever has the role view, edit or admin in your workspace can use the API accordingly.")
	own.StringVar(&options.dryRun, "dry-run", "none", `"none", "client" or "server": only print the object, or have kcp check it without storing it.`)
	own.DurationVar(&options.timeout, "timeout", bindTimeout, "How long to wait until the API can be used. 0 does not wait.")
	options.print.AddFlags(command)
	own.AddFlagSet(command.Flags())
	describe(command, own, kubectl)
	return command
}

func (o bindOptions) run(ctx context.Context, out, notes io.Writer, argument string) error {
	export, err := parseExport(argument)
	if err != nil {
		return err
	}
	if !slices.Contains([]string{"none", "client", "server"}, o.dryRun) {
		return fmt.Errorf("--dry-run: %q is unknown; use none, client or server", o.dryRun)
	}
	if !slices.Contains([]string{"", claimsAll, claimsOwn}, o.claims) {
		return fmt.Errorf("--claims: %q is unknown; use all or own", o.claims)
	}
	config, err := o.kubectl.ToRESTConfig()
	if err != nil {
		return err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	apis, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return err
	}
	b := &binder{bindOptions: o, workspace: apis.RESTClient(), bindings: client.Resource(apiBindings), clusterRoles: client.Resource(clusterRoles), out: out, notes: notes}
	object, err := b.find(ctx, export)
	if err != nil {
		return err
	}
	asked, err := claimsOf(ctx, config, export)
	if apierrors.IsForbidden(err) {
		object, asked, err = b.ask(ctx, object)
	}
	if err != nil {
		return err
	}
	return b.write(ctx, object, asked, export)
}

// claimsOf reads what an export asks for, in the provider's workspace.
func claimsOf(ctx context.Context, config *rest.Config, export exportName) (exportClaims, error) {
	config = rest.CopyConfig(config)
	if export.Path != "" {
		host, _, found := strings.Cut(config.Host, "/clusters/")
		if !found {
			return exportClaims{}, fmt.Errorf("%s is not the address of a workspace in kcp: it has no /clusters/", config.Host)
		}
		config.Host = host + "/clusters/" + export.Path
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return exportClaims{}, err
	}
	object, err := client.Resource(apiExports).Get(ctx, export.Name, metav1.GetOptions{})
	if err != nil {
		return exportClaims{}, export.withHint(err)
	}
	var content struct {
		Spec struct {
			PermissionClaims []v1alpha1.PermissionClaim `json:"permissionClaims"`
		} `json:"spec"`
	}
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &content)
	annotations := object.GetAnnotations()
	return exportClaims{content.Spec.PermissionClaims, claimscope.OfferIn(annotations), annotations[v1alpha1.AnnotationCluster]}, err
}

// binder writes an APIBinding.
type binder struct {
	bindOptions
	bindings, clusterRoles dynamic.ResourceInterface
	workspace              rest.Interface
	out, notes             io.Writer
	printer                printers.ResourcePrinter // of show
	// created says that ask has made the binding.
	created bool
}

// find is the binding to the export that there is, or else a new one.
func (b *binder) find(ctx context.Context, export exportName) (*unstructured.Unstructured, error) {
	list, err := b.bindings.List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("this is no workspace of kcp. For an ordinary cluster, bind the API in its workspace, and run krop connect: %w", err)
	}
	if err != nil {
		return nil, err
	}
	for i := range list.Items {
		if found := &list.Items[i]; bindingOf(found).export == export && (b.name == "" || b.name == found.GetName()) {
			return found, nil
		}
	}
	name := b.name
	if name == "" {
		name, _, _ = strings.Cut(export.Name, ".")
	}
	return newBinding(name, export), nil
}

// ask reads the export's claims from the binding, for users who may bind the export and not read it. Without a binding, one that
// accepts nothing is made first.
func (b *binder) ask(ctx context.Context, object *unstructured.Unstructured) (*unstructured.Unstructured, exportClaims, error) {
	if object.GetUID() == "" {
		if b.dryRun != "none" {
			return nil, exportClaims{}, fmt.Errorf("you may not read the APIExport, so that what it asks for is only known once it is bound: "+
				"ask the provider for the role %s:bind, or bind it without granting anything: use --reject='*' instead of --dry-run", bindingOf(object).export.Name)
		}
		var err error
		if object, err = b.create(ctx, object); err != nil {
			return nil, exportClaims{}, err
		}
		b.created = true
	}
	giveUp := time.Now().Add(min(offerPatience, cmp.Or(b.timeout, bindTimeout)/2))
	err := b.await(ctx, object.GetName(), func(_ context.Context, now *unstructured.Unstructured) bool {
		object = now
		seen := bindingOf(now)
		return seen.phase == "Bound" && (!b.created || !seen.asked.lacksOffer(b.claims) || time.Now().After(giveUp))
	})
	return object, bindingOf(object).asked, err
}

// await polls a binding, which takes some seconds.
func (b *binder) await(ctx context.Context, name string, done func(context.Context, *unstructured.Unstructured) bool) error {
	defer progress.Step(ctx, "Waiting for the APIBinding "+name)()
	var last *unstructured.Unstructured
	err := wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, max(cmp.Or(b.timeout, bindTimeout), time.Second), true, func(ctx context.Context) (bool, error) {
		now, err := b.bindings.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return false, err
		}
		last = now
		return done(ctx, now), nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the APIBinding %s is not ready yet: read its conditions by kubectl describe apibinding %s%s", name, name, unmetConditions(last))
	}
	return err
}

func (b *binder) write(ctx context.Context, stored *unstructured.Unstructured, asked exportClaims, export exportName) error {
	if b.claims == claimsOwn && !asked.hasOffer() && len(asked.claims) > 0 {
		return fmt.Errorf("--claims=own: %w", errNoOffer)
	}
	object := stored.DeepCopy()
	if err := accept(object, asked, b.reject, b.claims); err != nil {
		return err
	}
	listTo := b.out
	if *b.print.OutputFormat != "" {
		listTo = b.notes
	}
	if err := b.list(listTo, object, export); err != nil {
		return err
	}
	b.listScopes(object, asked)
	written, done, err := b.store(ctx, stored, object)
	if err != nil {
		return err
	}
	if err := b.show(written, done); err != nil {
		return err
	}
	if b.roles {
		if err := b.createRoles(ctx, written, export); err != nil {
			return err
		}
	}
	if b.dryRun != "none" || b.timeout == 0 {
		return nil
	}
	return b.await(ctx, written.GetName(), b.isUsable)
}

// show prints an object, or its name and what was done.
func (b *binder) show(object runtime.Object, done string) (err error) {
	if b.dryRun != "none" {
		done += " (" + b.dryRun + " dry run)"
	}
	if b.printer == nil || *b.print.OutputFormat == "" { // one printer separates the documents of YAML
		b.print.NamePrintFlags.Operation = done
		if b.printer, err = b.print.ToPrinter(); err != nil {
			return err
		}
	}
	return b.printer.PrintObj(object, b.out)
}

// createRoles creates the ClusterRoles for users of the API, as far as they are absent. Those that are for this API alone go with the binding.
func (b *binder) createRoles(ctx context.Context, binding *unstructured.Unstructured, export exportName) error {
	api := schema.ParseGroupResource(export.Name) // krop names exports so
	users := v1alpha1.UserRoles(api)
	for _, role := range users {
		for i, rule := range role.Rules { // the API may get a scale later
			role.Rules[i].Resources = append(slices.Clone(rule.Resources), api.Resource+"/scale")
		}
		if b.dryRun == "none" {
			role.OwnerReferences = []metav1.OwnerReference{{
				APIVersion: binding.GetAPIVersion(), Kind: binding.GetKind(), Name: binding.GetName(), UID: binding.GetUID(),
			}}
		}
	}
	for _, role := range append(v1alpha1.AggregatingRoles(), users...) {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(role)
		if err != nil {
			return err
		}
		if role.Rules == nil {
			delete(content, "rules") // kcp fills them in
		}
		object, done := &unstructured.Unstructured{Object: content}, "created"
		if b.dryRun != "client" {
			_, err = b.clusterRoles.Create(ctx, object, metav1.CreateOptions{DryRun: b.dryRunOption()})
		}
		if apierrors.IsAlreadyExists(err) {
			done, err = "unchanged", nil
		}
		if err != nil {
			return err
		}
		if err := b.show(object, done); err != nil {
			return err
		}
	}
	return nil
}

// dryRunOption is for requests.
func (b *binder) dryRunOption() []string {
	if b.dryRun == "server" {
		return []string{metav1.DryRunAll}
	}
	return nil
}

// store writes the binding, and says what was done.
func (b *binder) store(ctx context.Context, stored, object *unstructured.Unstructured) (*unstructured.Unstructured, string, error) {
	withdrawn, err := b.withdraw(ctx, stored, object)
	if err != nil {
		return nil, "", err
	}
	dryRun := b.dryRunOption()
	isNew := object.GetUID() == ""
	switch {
	case b.dryRun == "client" && isNew:
		return object, "created", nil
	case b.dryRun == "client", b.dryRun == "server" && withdrawn: // kcp can only check the first of two steps
		return applicable(object), "configured", nil
	case isNew:
		written, err := b.create(ctx, object)
		return written, "created", err
	default:
		// A patch of the spec: kcp may write the status at any moment, and an update would conflict with that.
		patch, err := json.Marshal(map[string]any{"spec": object.Object["spec"]})
		if err != nil {
			return nil, "", err
		}
		written, err := b.bindings.Patch(ctx, object.GetName(), types.MergePatchType, patch, metav1.PatchOptions{DryRun: dryRun})
		if b.created {
			return written, "created", err
		}
		return written, "configured", err
	}
}

// applicable is what a file has of a binding.
func applicable(object *unstructured.Unstructured) *unstructured.Unstructured {
	out := newBinding(object.GetName(), exportName{})
	out.Object["spec"] = object.Object["spec"]
	return out
}

// list shows the claims, and the answer to each.
func (b *binder) list(out io.Writer, object *unstructured.Unstructured, export exportName) error {
	claims, _, err := unstructured.NestedSlice(object.Object, "spec", "permissionClaims")
	if err != nil || len(claims) == 0 {
		return err
	}
	_, _ = fmt.Fprintf(out, "%s may do this in your workspace:\n\n", export)
	table := printers.GetNewTabWriter(out)
	_, _ = fmt.Fprintln(table, "RESOURCE\tVERBS\tANSWER")
	for _, claim := range claims {
		fields := claim.(map[string]any)
		resource := text(fields["resource"])
		if group := text(fields["group"]); group != "" {
			resource += "." + group
		}
		verbs := make([]string, 0, 3)
		for _, verb := range fields["verbs"].([]any) {
			verbs = append(verbs, strings.Replace(text(verb), "*", "all", 1))
		}
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\n", resource, strings.Join(verbs, ", "), fields["state"])
	}
	if err := table.Flush(); err != nil {
		return err
	}
	// Of every API: the provider can add functions to a blueprint without asking again.
	if schema.ParseGroupResource(export.Name).Group != v1alpha1.GroupVersion.Group {
		_, _ = fmt.Fprintln(out, "\nThe provider, and any functions that it calls, can see your instances, their children, and what they read.")
	}
	_, err = fmt.Fprintln(out)
	return err
}
