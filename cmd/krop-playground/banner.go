package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"go.opendefense.cloud/krop/pkg/message/advice"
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
	text += fmt.Sprintf(nextSteps, advice.ShellWord(options.Checkout), advice.ShellWord(filepath.Join(options.Dir, "provider.kubeconfig")), with.otherUsers(), firstTutorial)
	if options.Dir != filepath.Join(options.Checkout, defaultDir) {
		text += fmt.Sprintf("Where the manual says %s, use %s.\n", defaultDir, advice.ShellWord(options.Dir))
	}
	if flags := leftOut(options, with); len(flags) > 0 {
		text += fmt.Sprintf("Parts of an earlier start are not running. To get them back, start again and add %s.\n", strings.Join(flags, " "))
	}
	return text
}

// leftOut are the flags that an earlier start in the folder had, and this one lacks.
func leftOut(options testbed.Options, with extras) (flags []string) {
	if !with.cluster && testbed.UsedBy(options.Dir, clusterName) {
		flags = append(flags, "--cluster")
	}
	if !with.functions && testbed.UsedBy(options.Dir, secondProvider) {
		flags = append(flags, "--functions")
	}
	if !options.Operators && testbed.UsedWithOperators(options.Dir) {
		flags = append(flags, "--operators")
	}
	return flags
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
