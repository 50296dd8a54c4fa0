package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// bindOutput prints the bindings of a plan as they are stored, and adds their roles.
type bindOutput struct {
	bindOptions
	clusterRoles dynamic.ResourceInterface
	out, notes   io.Writer
	printer      printers.ResourcePrinter // of show
}

func (b *bindOutput) apply(ctx context.Context, client *offerings.Client, plan *offerings.Plan) error {
	ofNeeds := *b
	if *b.print.OutputFormat != "" { // scripts expect only the binding that they have named
		ofNeeds.out, ofNeeds.print = b.notes, genericclioptions.NewPrintFlags("")
	}
	if err := b.listPlan(ofNeeds.out, plan); err != nil {
		return err
	}
	err := client.Apply(ctx, plan, func(step offerings.Step, stored offerings.Stored) error {
		to := b
		if step.NeededBy != "" {
			to = &ofNeeds
			if *b.print.OutputFormat != "" && b.dryRun != "none" {
				fmt.Fprintf(b.notes, "Warning: the output lacks a binding that is needed too: run this command for %s as well\n", step.Export)
			}
		}
		if err := to.show(stored.Binding, stored.Outcome); err != nil || !b.roles {
			return err
		}
		return to.createRoles(ctx, stored.Binding, step.Name())
	})
	for _, warning := range plan.Warnings {
		fmt.Fprintln(b.notes, "Warning:", warning)
	}
	return err
}

// listPlan lists the claims of the provider's own APIs together, and those of each other provider's API apart.
func (b *bindOutput) listPlan(out io.Writer, plan *offerings.Plan) error {
	var own []offerings.Step
	for _, step := range plan.Steps {
		switch {
		case !step.NeedsConfirmation:
			own = append(own, step)
		case b.asks(): // listed with the question
		default:
			if err := listClaims(out, b.notes, step); err != nil {
				return err
			}
		}
	}
	return listClaims(out, b.notes, own...)
}

// show prints an object, or its name and what was done.
func (b *bindOutput) show(object runtime.Object, done string) (err error) {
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
func (b *bindOutput) createRoles(ctx context.Context, binding *unstructured.Unstructured, export offerings.Name) error {
	api := schema.ParseGroupResource(export.Name) // krop names exports so
	users := v1alpha1.UserRoles(api)
	for _, role := range users {
		for i, rule := range role.Rules { // the API may get a scale later
			role.Rules[i].Resources = append(slices.Clone(rule.Resources), api.Resource+"/scale")
		}
		role.Rules = append(role.Rules, logRule(api))
		if !strings.HasSuffix(role.Name, ":view") {
			role.Rules = append(role.Rules, accessRules(api)...)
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
			_, err = b.clusterRoles.Create(ctx, object, metav1.CreateOptions{DryRun: dryRunOption(b.dryRun)})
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
