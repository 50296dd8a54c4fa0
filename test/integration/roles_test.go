package integration

import (
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// Neither the provider nor the consumer writes a ClusterRole.
func TestRolesLetConsumersBindAnAPIAndMembersUseIt(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	must(t, bed.Apply(t.Context(), offers, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-lodges}
rules:
- {apiGroups: [`+authoringGroup+`], resources: [lodges, lodges/status], verbs: ["*"]}
`))
	provider.kubectl("create", "clusterrolebinding", "krop-lodges", "--clusterrole=krop-lodges", "--user=krop")
	provider.publish("lodges", "Lodge", configMapOn(v1alpha1.TargetConsumer))
	const export, lodger = "lodges." + authoringGroup, testbed.User("lodger")
	provider.kubectl("get", "clusterroles", export+":bind", export+":view", export+":edit", export+":admin") // fails if one is missing
	must(t, bed.AddUser(t.Context(), lodger))
	consumer := as(t, lodger)
	provider.kubectl("create", "clusterrolebinding", "lodger", "--clusterrole="+export+":bind", "--user=lodger")
	eventually(t, "the role lets the consumer bind", func() error {
		_, err := bed.Kubectl(lodger).Run(t.Context(), "krop", "bind", "root:offers:"+export, "--roles")
		return err
	})

	consumer.kubectl("create", "clusterrolebinding", "enter", "--clusterrole=system:kcp:workspace:access", "--user=mara")
	consumer.kubectl("create", "clusterrolebinding", "edit", "--clusterrole=edit", "--user=mara")
	eventually(t, "a member with the role edit creates an instance", func() error {
		_, err := bed.Kubectl(lodger).Apply(t.Context(), "{apiVersion: "+authoringGroup+"/v1alpha1, kind: Lodge, metadata: {name: inn}, spec: {}}", "--as=mara")
		return err
	})

	consumer.kubectl("delete", "lodge", "inn")
	consumer.kubectl("delete", "apibinding", "lodges")
	provider.kubectl("delete", "rgd", "lodges")
	for _, at := range []actor{consumer, provider} {
		eventually(t, "the roles are deleted in the workspace of "+string(at.user), func() error {
			if left := at.kubectl("get", "clusterroles", "--ignore-not-found", "-o", "name", export+":bind", export+":edit"); left != "" {
				return errors.New(left)
			}
			return nil
		})
	}
}
