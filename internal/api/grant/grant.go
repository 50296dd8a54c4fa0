// Package grant writes the commands that give a user the rights which it lacks. They name the user as its server knows it, and can be
// pasted into a shell.
package grant

import (
	"cmp"
	"fmt"
	"strings"

	"go.opendefense.cloud/krop/internal/api/kropuser"
	"go.opendefense.cloud/krop/internal/api/shell"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// hashLength keeps the roles for different users and verbs apart.
const hashLength = 8

// Command has a role for each resource, so that none gets the verbs of another. user is empty if it is unknown.
func Command(user string, rights []plane.Right) string {
	user = cmp.Or(user, kropuser.Unknown)
	var commands []string
	for _, right := range rights {
		verbs, resource := strings.Join(right.Verbs, ","), right.GroupResource.String()
		hash := engine.HashOf([]string{user, verbs, resource})
		name := shell.Word("krop-" + right.Resource + "-" + hash[len(hash)-hashLength:])
		role, namespace := "clusterrole", ""
		if right.Namespace != "" {
			role, namespace = "role", " --namespace="+shell.Word(right.Namespace)
		}
		commands = append(commands,
			fmt.Sprintf("kubectl create %s %s --verb=%s --resource=%s%s", role, name, verbs, shell.Word(resource), namespace),
			fmt.Sprintf("kubectl create %[1]sbinding %[2]s --%[1]s=%[2]s --user=%[3]s%[4]s", role, name, shell.Word(user), namespace))
	}
	return strings.Join(commands, "; ") // a role may be left from an earlier time
}
