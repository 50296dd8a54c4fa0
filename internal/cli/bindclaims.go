package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// listClaims shows the claims of some APIs in one table, and the answer to each. Scripts read the table, so the objects that the
// claims cover are no column of it.
func listClaims(out, notes io.Writer, steps ...offerings.Step) error {
	var claiming []offerings.Step
	for _, step := range steps {
		announceNeed(out, step)
		if len(step.Claims) > 0 {
			claiming = append(claiming, step)
		}
	}
	if len(claiming) == 0 {
		return nil
	}
	if err := printClaims(out, claiming); err != nil {
		return err
	}
	if slices.ContainsFunc(claiming, showsInstances) {
		fmt.Fprintln(out, "\nThe provider, and any functions that it calls, can see your instances, their children, and what they read.")
	}
	for _, step := range claiming {
		announceDefault(out, step)
	}
	_, err := fmt.Fprintln(out)
	printScopes(notes, claiming, offerings.Step.Scopes)
	return err
}

func announceNeed(out io.Writer, step offerings.Step) {
	switch {
	case step.NeedsConfirmation:
		fmt.Fprintf(out, "%s needs %s, of another provider.\n", step.NeededBy, step.Export)
	case step.NeededBy != "":
		fmt.Fprintf(out, "%s needs %s.\n", step.NeededBy, step.Export)
	}
}

// printClaims has one row for a claim that several APIs make with the same verbs and the same answer.
func printClaims(out io.Writer, steps []offerings.Step) error {
	if len(steps) == 1 {
		fmt.Fprintf(out, "%s may do this in your workspace:\n\n", steps[0].Export)
		table := printers.GetNewTabWriter(out)
		fmt.Fprintln(table, claimHeaders)
		for _, claim := range steps[0].Claims {
			fmt.Fprintln(table, claimCells(claim))
		}
		return table.Flush()
	}
	bindingsOf := map[string][]string{}
	for _, step := range steps {
		for _, claim := range step.Claims {
			row := claimCells(claim)
			bindingsOf[row] = append(bindingsOf[row], step.Binding)
		}
	}
	fmt.Fprint(out, "These APIs may do this in your workspace:\n\n")
	table := printers.GetNewTabWriter(out)
	fmt.Fprintln(table, claimHeaders+"\tBINDINGS")
	for _, row := range slices.Sorted(maps.Keys(bindingsOf)) {
		fmt.Fprintf(table, "%s\t%s\n", row, plainLine(strings.Join(bindingsOf[row], ", ")))
	}
	return table.Flush()
}

const claimHeaders = "RESOURCE\tVERBS\tANSWER"

func claimCells(claim offerings.Claim) string {
	answer := "Accepted"
	if claim.Rejected {
		answer = "Rejected"
	}
	verbs := strings.ReplaceAll(strings.Join(claim.Verbs, ", "), "*", "all")
	return plainLine(claim.Resource) + "\t" + plainLine(verbs) + "\t" + answer
}

// printScopes says each text once. It names the bindings unless the text is true of all.
func printScopes(notes io.Writer, steps []offerings.Step, scopesOf func(offerings.Step) string) {
	bindingsOf := map[string][]string{}
	for _, step := range steps {
		if scopes := scopesOf(step); scopes != "" {
			bindingsOf[scopes] = append(bindingsOf[scopes], step.Binding)
		}
	}
	for _, scopes := range slices.Sorted(maps.Keys(bindingsOf)) {
		if bindings := bindingsOf[scopes]; len(bindings) < len(steps) {
			fmt.Fprintf(notes, "%s: ", plainLine(strings.Join(bindings, ", ")))
		}
		fmt.Fprintln(notes, scopes)
	}
}

// showsInstances holds for every API of a provider: it can add functions to a blueprint without asking again.
func showsInstances(step offerings.Step) bool {
	return schema.ParseGroupResource(step.Name().Name).Group != v1alpha1.GroupVersion.Group
}

// announceDefault tells of the instance that uses the claims without an order.
func announceDefault(out io.Writer, step offerings.Step) {
	if step.DefaultInstance == "" {
		return
	}
	fmt.Fprintf(out, "krop creates %s in your workspace by itself, within these claims. You can edit it, but it only goes with the binding.\n", plainLine(step.DefaultInstance))
	if slices.ContainsFunc(step.Claims, func(claim offerings.Claim) bool {
		return !claim.Rejected && strings.HasSuffix(claim.Resource, "rolebindings.rbac.authorization.k8s.io")
	}) {
		fmt.Fprintln(out, "With the claim on role bindings, it can grant anybody any right there.")
	}
}
