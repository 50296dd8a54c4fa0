package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"go.opendefense.cloud/krop/test/testbed"
)

const firstTutorial = "docs/tutorials/first-blueprint.md"

const nextSteps = `
Leave this running. Ctrl-C stops the playground and keeps its data. In a second terminal:
    cd %s
    export PATH="$PWD/bin:$PATH"
    export KUBECONFIG=%s
The other kubeconfigs are %s.
To write your first API, follow %s.
`

// banner says how to go on. The folders of options are absolute, so that its commands work in any terminal.
func banner(options testbed.Options, with extras) string {
	var text string
	if options.HostInKCP {
		text = "\nThe workspace root:host stands for the host cluster. That is enough for a first API, but it has no Deployments or Jobs.\n" +
			wayToACluster(options) + "\n"
	}
	text += fmt.Sprintf(nextSteps, forShell(options.Checkout), forShell(filepath.Join(options.Dir, "provider.kubeconfig")), with.otherUsers(), firstTutorial)
	if options.Dir != filepath.Join(options.Checkout, defaultDir) {
		text += fmt.Sprintf("Where the manual says %s, use %s.\n", defaultDir, forShell(options.Dir))
	}
	return text
}

func (e extras) otherUsers() string {
	users := "consumer, consumer2, "
	if e.functions {
		users += string(secondProvider) + ", "
	}
	if e.cluster {
		users += clusterName + ", "
	}
	return users + "host and admin"
}

var plainWord = regexp.MustCompile(`^[\w./-]+$`)

// forShell quotes a path if a shell would not read it as it is.
func forShell(path string) string {
	if plainWord.MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
