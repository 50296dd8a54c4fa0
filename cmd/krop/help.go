package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// commandsByRole are the sections of krop --help.
var commandsByRole = []struct {
	role     string
	commands []string
}{
	{"consumers and providers", []string{"bind", "catalog", "connect", "create", "exec", "logs", "plan", "port-forward", "run", "tree", "ui", "why"}},
	{"providers", []string{"consumers", "import", "init", "instances", "move", "orphans", "package", "prepare", "render", "rollback", "rollout", "test", "upgrade", "validate"}},
	{"administrators", []string{"agent", "backup", "bootstrap", "check", "migrate", "restore", "serve"}},
}

func groupByRole(root *cobra.Command) {
	for _, section := range commandsByRole {
		root.AddGroup(&cobra.Group{ID: section.role, Title: "Commands for " + section.role + ":"})
		for _, command := range root.Commands() {
			if slices.Contains(section.commands, command.Name()) {
				command.GroupID = section.role
			}
		}
	}
}

// explainArguments makes a command and those below it show their usage where cobra would only count arguments.
func explainArguments(command *cobra.Command) {
	for _, below := range command.Commands() {
		explainArguments(below)
	}
	_, wanted, takesAny := strings.Cut(command.Use, " ")
	check := command.Args
	if check == nil || !takesAny {
		return
	}
	command.Args = func(command *cobra.Command, args []string) error {
		if check(command, args) == nil {
			return nil
		}
		return fmt.Errorf("%s expects %s%s", command.CommandPath(), wanted, firstExample(command))
	}
}

func firstExample(command *cobra.Command) string {
	for line := range strings.Lines(command.Example) {
		if typed, is := strings.CutPrefix(strings.TrimSpace(line), "krop "); is {
			return fmt.Sprintf(", for example: %s %s", command.Root().DisplayName(), typed)
		}
	}
	return ""
}
