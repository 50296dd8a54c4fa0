package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/internal/client/offerings"
)

// descriptionColumns is enough for one sentence.
const descriptionColumns = 80

type catalogOptions struct {
	kubectl *genericclioptions.ConfigFlags
	output  string
}

func newCatalogCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := catalogOptions{kubectl: kubectl}
	command := &cobra.Command{
		Use:   "catalog WORKSPACE...",
		Short: "List the APIs that providers offer",
		Long: `List the APIs that providers offer in their workspaces. The command uses your own credentials, so the provider
must have run krop prepare --offer-to for one of your groups.

CLAIMS are the kinds that an API may use in your workspace once you bind it: "own" means only the objects that it
creates, and "read" that it changes none. The table leaves out the claims that every API has.`,
		Example: `  krop catalog root:provider

  # With whole descriptions, and the other APIs that each one needs
  krop catalog root:databases root:networks -o wide`,
		SuggestFor:        []string{"catalogue"},
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeProviders(kubectl),
		RunE: func(command *cobra.Command, args []string) error {
			return options.run(command.Context(), command.OutOrStdout(), command.ErrOrStderr(), args)
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVarP(&options.output, "output", "o", "", "Output format: wide, name, json or yaml; a table if empty.")
	describe(command, own, kubectl)
	return command
}

func newCatalogClient(kubectl *genericclioptions.ConfigFlags) (*offerings.Client, error) {
	config, err := kubectl.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	return offerings.New(config, offerings.Options{})
}

// run prints what it can read, even if a workspace fails.
func (o catalogOptions) run(ctx context.Context, out, notes io.Writer, workspaces []string) error {
	if formats := []string{"wide", "name", "json", "yaml"}; o.output != "" && !slices.Contains(formats, o.output) {
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, formats)
	}
	client, err := newCatalogClient(o.kubectl)
	if err != nil {
		return err
	}
	all, failures := []offerings.Offering{}, []error{}
	for _, workspace := range sets.List(sets.New(workspaces...)) {
		found, err := client.List(ctx, workspace)
		if err == nil && len(found) == 0 {
			fmt.Fprintf(notes, "%s has published no blueprints.\n", workspace)
		}
		all, failures = append(all, found...), append(failures, err)
	}
	return utilerrors.NewAggregate(append(failures, printCatalog(out, all, o.output)))
}

func printCatalog(out io.Writer, all []offerings.Offering, format string) error {
	switch list := map[string][]offerings.Offering{"items": all}; {
	case format == "json":
		return printJSON(out, list)
	case format == "yaml":
		return printYAML(out, list)
	case len(all) == 0:
		return nil
	}
	table := printers.GetNewTabWriter(out)
	row := func(name, kind, bound, claims, needs, description string) {
		if format == "wide" {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", name, kind, bound, claims, needs, plainLine(description))
		} else {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", name, kind, bound, claims, shortLine(description))
		}
	}
	if format != "name" {
		row("NAME", "KIND", "BOUND", "CLAIMS", "NEEDS", "DESCRIPTION")
	}
	for _, offering := range all {
		if format == "name" {
			fmt.Fprintln(table, offering.Name)
			continue
		}
		const none = "<none>"
		if offering.DefaultInstance != "" {
			offering.Description = strings.TrimSpace("Binding creates " + offering.DefaultInstance + ". " + offering.Description)
		}
		row(offering.Name, cmp.Or(shortLine(offering.Kind), none), fmt.Sprint(offering.Bound), cmp.Or(claimsCell(offering.Claims), none),
			cmp.Or(strings.Join(offering.Needs, ","), none), cmp.Or(offering.Description, none))
	}
	return table.Flush()
}

func claimsCell(claims []offerings.Claim) string {
	var cells []string
	for _, claim := range claims {
		switch {
		case claim.Standard:
		case claim.Own:
			cells = append(cells, claim.Resource+"(own)")
		case sets.New("get", "list", "watch").HasAll(claim.Verbs...):
			cells = append(cells, claim.Resource+"(read)")
		default:
			cells = append(cells, claim.Resource)
		}
	}
	return plainLine(strings.Join(cells, ","))
}

// plainLine keeps a provider's text from forging rows, columns or colours.
func plainLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}), " ")
}

func shortLine(text string) string {
	line := []rune(plainLine(text))
	if len(line) > descriptionColumns {
		line = append(line[:descriptionColumns-1], '…')
	}
	return string(line)
}
