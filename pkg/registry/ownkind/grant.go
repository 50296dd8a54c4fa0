package ownkind

import (
	"cmp"
	"fmt"
	"strings"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/plane"
)

// hashLength keeps the roles for different users and verbs apart.
const hashLength = 8

// GrantCommand gives a user the rights which it lacks. It names the user as its server knows it, and can be pasted into a shell.
// It has a role for each resource, so that none gets the verbs of another. user is empty if it is unknown.
func GrantCommand(user string, rights []plane.Right) string {
	user = cmp.Or(user, advice.UnknownUser)
	var commands []string
	for _, right := range rights {
		verbs, resource := strings.Join(right.Verbs, ","), right.GroupResource.String()
		hash := engine.HashOf([]string{user, verbs, resource})
		name := advice.ShellWord("krop-" + right.Resource + "-" + hash[len(hash)-hashLength:])
		role, namespace := "clusterrole", ""
		if right.Namespace != "" {
			role, namespace = "role", " --namespace="+advice.ShellWord(right.Namespace)
		}
		commands = append(commands,
			fmt.Sprintf("kubectl create %s %s --verb=%s --resource=%s%s", role, name, verbs, advice.ShellWord(resource), namespace),
			fmt.Sprintf("kubectl create %[1]sbinding %[2]s --%[1]s=%[2]s --user=%[3]s%[4]s", role, name, advice.ShellWord(user), namespace))
	}
	return strings.Join(commands, "; ") // a role may be left from an earlier time
}
