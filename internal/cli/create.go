package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/dynamic"
)

// createTimeout is that of helm install --wait.
const createTimeout = 5 * time.Minute

type createOptions struct {
	kubectl *genericclioptions.ConfigFlags
	print   *genericclioptions.PrintFlags
	set     []string
	dryRun  string
	wait    bool
	timeout time.Duration
	krop    string // as the user has typed it
}

func newCreateCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := createOptions{kubectl: kubectl, print: genericclioptions.NewPrintFlags("created").WithTypeSetter(runtime.NewScheme())}
	command := &cobra.Command{
		Use:   "create KIND NAME",
		Short: "Order an instance of an API that you have bound",
		Long: `Order an instance of an API that you have bound. Each --set gives a field of the spec, and the API's schema decides
the value's type. kubectl explain KIND.spec lists the fields.

A field is a path, such as backup.enabled or users[0].name. Write a dot within a key as \. and quote the argument.
A list is written as a,b or [a, b], and an object as {name: anna}.`,
		Example: `  krop create postgrescluster shop --set instances=3 --set size=10Gi --wait

  # Only print the manifest
  krop create postgrescluster shop --set instances=3 --dry-run=client -o yaml`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: completeKind(kubectl),
		RunE: func(command *cobra.Command, args []string) error {
			options.krop = calledAs(command)
			return options.run(command.Context(), command.OutOrStdout(), command.ErrOrStderr(), args[0], args[1])
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringArrayVar(&options.set, "set", nil, "FIELD=VALUE, for one field of the spec. Can be repeated.")
	own.StringVar(&options.dryRun, "dry-run", "none", `"none", "client" or "server": only print the instance, or have krop check it and its children without storing anything.`)
	own.Lookup("dry-run").NoOptDefVal = "client"
	own.BoolVar(&options.wait, "wait", false, "Wait until the instance is ready. If it gets the condition Stalled or the time is up, say why and fail.")
	own.DurationVar(&options.timeout, "timeout", createTimeout, "How long --wait waits. 0 means no limit.")
	options.print.AddFlags(command)
	own.AddFlagSet(command.Flags())
	describe(command, own, kubectl)
	_ = command.RegisterFlagCompletionFunc("set", completeFields(kubectl)) // fails only for a flag that isn't defined
	return command
}

func (o createOptions) run(ctx context.Context, out, notes io.Writer, kindName, name string) error {
	if err := checkDryRun(o.dryRun); err != nil {
		return err
	}
	if kindName == "" || name == "" {
		return errors.New("KIND and NAME must not be empty")
	}
	if o.timeout < 0 {
		return fmt.Errorf("--timeout: %s is negative", o.timeout)
	}
	o.print.NamePrintFlags.Operation += map[string]string{"client": " (dry run)", "server": " (server dry run)"}[o.dryRun]
	printer, err := o.print.ToPrinter()
	if err != nil {
		return err
	}
	kind, err := findOrderedKind(ctx, o.kubectl, kindName)
	if err != nil {
		return err
	}
	if _, isComposed := kind.schema.Properties["status"].Properties["composition"]; o.wait && !isComposed {
		return fmt.Errorf("--wait: %s is no kind of a blueprint; leave the flag out, and use kubectl wait", kind.GroupVersionKind.Kind)
	}
	instance, client, err := o.instanceOf(kind, name)
	if err == nil && o.dryRun != "client" {
		instance, err = client.Create(ctx, instance, metav1.CreateOptions{DryRun: dryRunOption(o.dryRun), FieldManager: "krop-create", FieldValidation: metav1.FieldValidationStrict})
	}
	switch {
	case err != nil:
		return err
	case !o.wait || o.dryRun != "none":
		return printer.PrintObj(instance, out)
	case *o.print.OutputFormat != "": // with the status that was waited for
		instance, err = o.await(ctx, notes, client, instance)
		return errors.Join(err, printer.PrintObj(instance, out))
	}
	if err := printer.PrintObj(instance, out); err != nil {
		return err
	}
	if _, err = o.await(ctx, notes, client, instance); err == nil {
		fmt.Fprintln(out, kindAndName(instance), "is ready.")
	}
	return err
}

// instanceOf returns the manifest, and where to create it. As with kubectl, it has a namespace only if the user has typed one.
func (o createOptions) instanceOf(kind orderedKind, name string) (*unstructured.Unstructured, dynamic.ResourceInterface, error) {
	instance := &unstructured.Unstructured{}
	instance.SetGroupVersionKind(kind.GroupVersionKind)
	instance.SetName(name)
	if fields, has := kind.schema.Properties["spec"]; has {
		content, err := specOfSettings(fields, o.set)
		if err != nil {
			return nil, nil, err
		}
		instance.Object["spec"] = content
	} else if len(o.set) > 0 {
		return nil, nil, fmt.Errorf("--set: %s has no spec", kind.GroupVersionKind.Kind)
	}
	namespace, isTyped, err := o.kubectl.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, nil, err
	}
	if kind.Scope.Name() == meta.RESTScopeNameRoot {
		namespace = ""
	}
	if isTyped {
		instance.SetNamespace(namespace)
	}
	config, err := o.kubectl.ToRESTConfig()
	if err != nil {
		return nil, nil, err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, nil, err
	}
	return instance, client.Resource(kind.Resource).Namespace(namespace), nil
}
