package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	cliflag "k8s.io/component-base/cli/flag"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/reference"
)

func TestReferenceOfCommandsAndFlags(t *testing.T) {
	frame, err := os.ReadFile("testdata/commands.md")
	succeeds(t, err)
	commands, flags := commandReference(), flagReference()
	reference.Check(t, "commands.md", strings.Replace(string(frame), "\nCOMMANDS\n", commands, 1))
	reference.Check(t, "flags.md", flags)
	for _, variable := range []string{"HOME", "TMPDIR", "KUBECONFIG", "KUBECACHEDIR"} {
		t.Setenv(variable, "/elsewhere")
	}
	if diff := cmp.Diff(commands+flags, commandReference()+flagReference()); diff != "" {
		t.Errorf("the pages depend on the machine:\n%s", diff)
	}
}

func commandReference() string {
	index, sections := reference.Table("command", "for", "purpose"), ""
	for _, command := range newRootCommand().Commands() {
		index += reference.Row(fmt.Sprintf("[krop %s](#krop-%[1]s)", command.Name()), command.GroupID, command.Short)
		sections += commandSection(command, "##")
	}
	return index + sections
}

func commandSection(command *cobra.Command, level string) string {
	section := fmt.Sprintf("\n%s %s\n", level, command.CommandPath())
	if command.Runnable() {
		section += fenced("text", command.UseLine())
	}
	help := command.Long
	if help == "" {
		help = command.Short + "."
	}
	for paragraph := range strings.SplitSeq(help, "\n\n") {
		if strings.HasPrefix(paragraph, "  ") {
			section += fenced("text", paragraph)
		} else {
			section += "\n" + reference.Prose(paragraph) + "\n"
		}
	}
	if command.Example != "" {
		section += fenced("sh", command.Example)
	}
	section += commandFlags(command)
	for _, below := range command.Commands() {
		section += commandSection(below, level+"#")
	}
	return section
}

func fenced(language, indented string) string {
	return "\n```" + language + strings.ReplaceAll("\n"+strings.Trim(indented, "\n"), "\n  ", "\n") + "\n```\n"
}

// commandFlags lists a command's own flags, and links to those that it shares.
func commandFlags(command *cobra.Command) string {
	if name := command.Name(); name == "serve" || name == "agent" {
		return fmt.Sprintf("\nSee [the flags of krop %s](flags.md#krop-%[1]s).\n", name)
	}
	flags, kubectl := command.LocalFlags(), &pflag.FlagSet{}
	genericclioptions.NewConfigFlags(true).AddFlags(kubectl)
	switch {
	case flags.Lookup("etcd-servers") != nil:
		return flagTable(flags, newServeCommand().Flags()) + usedGroups(command)
	case flags.Lookup("cache-dir") != nil:
		return flagTable(flags, kubectl) + "\nThe command takes [kubectl's flags](#common-flags).\n"
	}
	return flagTable(flags, &pflag.FlagSet{})
}

// usedGroups links to the flags of krop serve that a command's help shows.
func usedGroups(command *cobra.Command) (text string) {
	for _, name := range serveGroups().Order {
		if strings.Contains(strings.ToLower(command.UsageString()), "\n"+name+" flags:") {
			text += fmt.Sprintf("\nSee the server's flags for [%s](flags.md#%s).\n", name, strings.ReplaceAll(name, " ", "-"))
		}
	}
	return text
}

func serveGroups() (groups cliflag.NamedFlagSets) {
	apiserver.NewOptions().AddFlags(&groups)
	return groups
}

const flagsHead = `# Flags of the servers

This page lists the flags of krop's server and of its agent. [Commands](commands.md) has those of all other commands.

## krop serve

The flags that set a limit are in [Limits](limits.md).
`

func flagReference() string {
	page, groups, limits := flagsHead, serveGroups(), &pflag.FlagSet{}
	budget.Limits{}.AddFlags(limits)
	for _, name := range groups.Order {
		if table := flagTable(groups.FlagSets[name], limits); table != "" {
			page += "\n### " + strings.TrimSuffix(reference.Sentence(name), ".") + "\n" + table
		}
	}
	logs := groups.FlagSet("logs")
	return page + "\n## krop agent\n" + flagTable(newAgentCommand().Flags(), logs) + "\nThe agent also takes the server's flags for [logs](#logs).\n"
}

// flagTable leaves out the flags that are described elsewhere.
func flagTable(flags, elsewhere *pflag.FlagSet) string {
	rows := ""
	flags.VisitAll(func(f *pflag.Flag) {
		if other := elsewhere.Lookup(f.Name); f.Hidden || other != nil && other.Usage == f.Usage {
			return
		}
		names, description := []string{"--" + f.Name}, reference.Sentence(f.Usage)
		if f.Shorthand != "" {
			names = slices.Insert(names, 0, "-"+f.Shorthand)
		}
		if value := strings.Trim(f.DefValue, "[]"); value != "" && value != "false" {
			description += " Default: " + reference.Code(value) + "."
		}
		rows += reference.Row(reference.Code(names...), f.Value.Type(), description)
	})
	if rows == "" {
		return ""
	}
	return reference.Table("flag", "type", "description") + rows
}
