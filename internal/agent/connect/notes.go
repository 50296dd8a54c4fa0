package connect

import (
	"fmt"
	"slices"
	"strings"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// notesOn says what a repeated call keeps and changes, and what is left to the user.
func (before record) notesOn(o Options, bound []string) (notes []string, _ error) {
	if before.version == "" {
		return nil, nil
	}
	note := func(format string, names []string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf(format, strings.Join(names, ", ")))
		}
	}
	had, has := before.summary(), o.summary()
	if before.isPartial {
		had = Scope{APIs: before.APIs, Related: before.Related}.names()
		note("Warning: an earlier release has connected %s, and only its APIs and --send are known. If it had other flags, pass them once more.", []string{o.Name})
	}
	if o.AssumedSince != "" {
		notes = append(notes, "Warning: the output opens the APIs to all namespaces, unless an upgraded agent finds earlier Bindings. Run the command again with --namespaces or --all-namespaces.")
	}
	added := without(has, had)
	note("Kept: %s.", without(has, added))
	note("Added: %s.", added)
	note("Dropped: %s.", without(had, has))
	note("Revoked: %s.", without(before.Dropped, o.granted()))
	note("Not connected: %s. To add an API, name it, or pass --all-apis.", without(bound, o.granted()))
	note("Warning: the workspace does not serve %s now. If an API is gone for good, pass --drop=api/NAME.", without(o.APIs, bound))
	note("Copies of %s stay in the workspace until you delete them there.", Scope{Related: without(before.Related, o.Related)}.names())
	for _, name := range o.Dropped {
		notes = append(notes, fmt.Sprintf("The agent can still delete instances of %[1]s. To end that, delete its CustomResourceDefinition in the cluster, and then pass --revoke=%[1]s.", name))
	}
	deletions, err := deletionsBetween(before.Options, o)
	if len(deletions) > 0 {
		notes = append(notes, "After you have applied the output, run in the cluster:")
	}
	return append(notes, deletions...), err
}

// summary names the scope, and the flags that would give these options.
func (o Options) summary() []string {
	var flags []string
	for flag, isSet := range map[string]bool{
		"--all-apis": o.AllAPIs, "--all-namespaces": len(o.Namespaces) == 0, "--adopt": o.Adopt, "--roles": o.Roles,
		"--agent-namespace=" + o.AgentNamespace:      o.AgentNamespace != api.Name,
		"--workspace-url=" + o.Server:                o.Server != "",
		"--duration=" + o.Duration.Duration.String(): o.Duration.Duration != DefaultDuration,
	} {
		if isSet {
			flags = append(flags, flag)
		}
	}
	return append(o.names(), union(flags)...)
}

// deletionsBetween returns the commands for the objects that are no longer printed, which kubectl apply leaves.
func deletionsBetween(before, after Options) ([]string, error) {
	printed, err := before.deletions()
	if err != nil {
		return nil, err
	}
	needed, err := after.deletions()
	return without(printed, needed), err
}

// deletions has a command for each manifest. Bindings go before their rights.
func (o Options) deletions() (commands []string, _ error) {
	manifests, err := o.manifests(nil)
	for _, object := range slices.Backward(manifests) {
		command := fmt.Sprintf("  kubectl delete %s/%s", strings.ToLower(object.GroupVersionKind().GroupKind().String()), object.GetName())
		if object.GetNamespace() != "" {
			command += " --namespace=" + object.GetNamespace()
		}
		commands = append(commands, command)
	}
	return commands, err
}
