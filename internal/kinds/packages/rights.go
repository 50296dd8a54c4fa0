package packages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

func authorOf(who user.Info) *v1alpha1.PackageAuthor {
	if who == nil {
		return nil
	}
	return &v1alpha1.PackageAuthor{Username: who.GetName(), UID: who.GetUID(), Groups: who.GetGroups(), Extra: who.GetExtra()}
}

func userOf(author *v1alpha1.PackageAuthor) user.Info {
	if author == nil {
		return nil
	}
	return &user.DefaultInfo{Name: author.Username, UID: author.UID, Groups: author.Groups, Extra: author.Extra}
}

func isSameUser(a, b *v1alpha1.PackageAuthor) bool {
	return a == b || a != nil && b != nil && a.Username == b.Username
}

// deniedTo returns those of the rights that the author lacks. Nothing is denied if kcp has not named the author.
func (c *Controller) deniedTo(ctx context.Context, cluster logicalcluster.Name, author *v1alpha1.PackageAuthor, rights ...plane.Right) ([]plane.Right, error) {
	if author == nil || len(rights) == 0 {
		return nil, nil
	}
	denied, err := c.Planes.DeniedTo(ctx, userOf(author), v1alpha1.ExportKey{Cluster: cluster}, rights)
	if err != nil {
		return nil, registry.Unavailable("the rights of the Package's author can't be read now", err)
	}
	return denied, nil
}

// rightTo is the right to do something with all objects of a kind.
func (in *installation) rightTo(verb, kind string) plane.Right {
	return plane.Right{GroupResource: in.Installable[kind].Kind.GVR().GroupResource(), Verbs: []string{verb}}
}

func (in *installation) rightToWrite(it *item) plane.Right {
	if in.live[it.objectKey] == nil {
		return in.rightTo("create", it.kind)
	}
	return in.rightTo("update", it.kind)
}

// deniedWrites returns what the author lacks to write the items. kcp authorizes users' writes, and never sees krop's.
func (in *installation) deniedWrites(ctx context.Context) ([]plane.Right, error) {
	var rights []plane.Right
	for _, it := range in.unwritten() {
		if it.invalid == nil && !hasRight(rights, in.rightToWrite(it)) {
			rights = append(rights, in.rightToWrite(it))
		}
	}
	return in.deniedTo(ctx, in.cluster, in.p.Status.Author, rights...)
}

func hasRight(rights []plane.Right, right plane.Right) bool {
	return slices.ContainsFunc(rights, func(r plane.Right) bool {
		return r.GroupResource == right.GroupResource && slices.Equal(r.Verbs, right.Verbs)
	})
}

func (in *installation) authorLacks(rights ...plane.Right) string {
	var texts []string
	for _, right := range rights {
		texts = append(texts, right.Verbs[0]+" "+right.GroupResource.String())
	}
	return fmt.Sprintf("user %q may not %s, and a package can do only what its author may do", in.p.Status.Author.Username, strings.Join(texts, ", nor "))
}
