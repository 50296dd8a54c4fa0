package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

type bindOptions struct {
	kubectl *genericclioptions.ConfigFlags
	print   *genericclioptions.PrintFlags
	name    string
	reject  []string
	accept  []string
	claims  string
	roles   bool
	needs   bool
	yes     bool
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
A claim that you have rejected stays rejected until --accept names it.

If the API creates Secrets and reads none of yours, a new binding grants access only to the Secrets that the API
creates. If a later version of the API needs more, running the command again widens the claim.

If the API needs others that you have not bound, the command binds them too. Before it accepts the claims of
another provider, it asks. Without a terminal, it leaves that API out and warns, unless you add --yes.`,
		Example: `  krop bind root:provider:databases.db.example.org

  # Only show the APIBinding
  krop bind root:provider:databases.db.example.org --dry-run=client -o yaml

  # Only with access to the objects that the API creates, wherever that is enough
  krop bind root:provider:databases.db.example.org --claims=own

  # Without access to Secrets
  krop bind root:provider:databases.db.example.org --reject secrets

  # Accept that claim after all
  krop bind root:provider:databases.db.example.org --accept secrets

  # Let everybody use the API who has the role view, edit or admin in your workspace
  krop bind root:provider:databases.db.example.org --roles`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeOfferings(kubectl),
		RunE: func(command *cobra.Command, args []string) error {
			return options.run(command.Context(), command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr(), args[0])
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVar(&options.name, "name", "", "Name of the APIBinding. The default is the name of the existing binding, or else the first part of the export's name.")
	own.StringSliceVar(&options.reject, "reject", nil, "Claims to reject, by resource, such as secrets or deployments.apps, or * for all.")
	own.StringSliceVar(&options.accept, "accept", nil, "Rejected claims to accept, by resource, or * for all.")
	own.StringVar(&options.claims, "claims", "", `"all" or "own": grant access to all objects of the claimed kinds, or only to the API's own where that is enough. By default, new claims get "own", and the others stay.`)
	own.BoolVar(&options.roles, "roles", false, "Also create ClusterRoles, so that whoever has the role view, edit or admin in your workspace can use the API accordingly.")
	own.BoolVar(&options.needs, "needs", true, "Also bind the APIs that this one needs. Their existing bindings are never changed.")
	own.BoolVarP(&options.yes, "yes", "y", false, "Accept the claims of other providers' APIs that this one needs, without asking.")
	own.StringVar(&options.dryRun, "dry-run", "none", `"none", "client" or "server": only print the object, or have kcp check it without storing it.`)
	own.DurationVar(&options.timeout, "timeout", offerings.DefaultTimeout, "How long to wait until the API can be used. 0 does not wait.")
	options.print.AddFlags(command)
	own.AddFlagSet(command.Flags())
	describe(command, own, kubectl)
	return command
}

func (o bindOptions) run(ctx context.Context, in io.Reader, out, notes io.Writer, argument string) error {
	export, err := offerings.ParseName(argument)
	if err != nil {
		return err
	}
	if err := checkDryRun(o.dryRun); err != nil {
		return err
	}
	if !slices.Contains([]string{"", offerings.ClaimsAll, offerings.ClaimsOwn}, o.claims) {
		return fmt.Errorf("--claims: %q is unknown; use all or own", o.claims)
	}
	for _, resource := range o.accept {
		if slices.Contains(o.reject, resource) {
			return fmt.Errorf("--accept and --reject both name %q", resource)
		}
	}
	if _, err := o.print.ToPrinter(); err != nil {
		return err
	}
	config, err := o.kubectl.ToRESTConfig()
	if err != nil {
		return err
	}
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	options := offerings.Options{
		BindingName: o.name, Reject: o.reject, Accept: o.accept, Claims: o.claims, Timeout: o.timeout, SkipNeeds: !o.needs, BindToAsk: true,
		Confirm: o.confirmation(ctx, in, notes),
	}
	if o.dryRun != "none" {
		options.DryRun = o.dryRun
	}
	client, err := offerings.New(config, options)
	if err != nil {
		return err
	}
	plan, err := client.Plan(ctx, export)
	if err != nil {
		return err
	}
	output := &bindOutput{bindOptions: o, clusterRoles: objects.Resource(rbacv1.SchemeGroupVersion.WithResource("clusterroles")), out: out, notes: notes}
	return output.apply(ctx, client, plan)
}

// asks says whether another provider's claims need the user's answer. A dry run grants nothing.
func (o bindOptions) asks() bool { return !o.yes && o.dryRun == "none" }

// confirmation reads only from a terminal: the input of a script is not meant for this command.
func (o bindOptions) confirmation(ctx context.Context, in io.Reader, notes io.Writer) func(offerings.Step) bool {
	if !o.asks() {
		return func(offerings.Step) bool { return true }
	}
	if file, is := in.(*os.File); !is || !term.IsTerminal(int(file.Fd())) || !IsTerminal(notes) {
		return nil
	}
	answers := bufio.NewReader(in)
	return func(step offerings.Step) bool { return confirmClaims(ctx, answers, notes, step) }
}

func confirmClaims(ctx context.Context, answers *bufio.Reader, notes io.Writer, step offerings.Step) bool {
	defer progress.Pause(ctx)()
	if ctx.Err() != nil || listClaims(notes, notes, step) != nil {
		return false
	}
	fmt.Fprintf(notes, "Bind %s and accept its claims? [y/N] ", step.Export)
	defer fmt.Fprintln(notes)
	answer := make(chan string, 1)
	go func() { // a read can't be interrupted
		line, _ := answers.ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return false
	case typed := <-answer:
		return typed == "y" || typed == "yes"
	}
}
