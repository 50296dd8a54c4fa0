package connections

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestChildrenOfAnotherProviderCannotBeRead(t *testing.T) {
	create(t, testbed.Consumer, "Vault", "live", "")
	create(t, testbed.Consumer, "Vault", "released", "")
	kubectl(t, testbed.Consumer, "delete", "vault", "released")
	kubectl(t, testbed.Host, "create", "secret", "generic", "public")
	kubectl(t, testbed.Host, "label", "secret", "public", "vault=public")
	for _, vault := range []string{"live", "released", "public"} {
		secret := secretOf(t, vault)
		// The provider's own workspace has the readers of the rival.
		for user, visible := range map[testbed.User]bool{testbed.Consumer: true, testbed.Provider: vault == "public"} {
			reader := create(t, user, "Reader", vault, secret)
			if strings.Contains(reader, `"selected":1`) != visible || strings.Contains(reader, `"named":"`+secret) != visible {
				t.Errorf("the Secret of %s, read by %s, should be visible: %t: %s", vault, user, visible, reader)
			}
		}
	}
	kubectl(t, testbed.Provider, "delete", "readers", "--all")
	kubectl(t, testbed.Consumer, "delete", "readers", "--all")
}

func TestAnotherHostIsUnreachableUntilItIsAccepted(t *testing.T) {
	create(t, testbed.Consumer, "Vault", "moves", "")
	create(t, testbed.Consumer, "Vault", "waits", "")
	kubectl(t, testbed.Admin, "delete", "workspace", string(testbed.Host))
	must(t, bed.AddUser(t.Context(), testbed.Host))
	kubectl(t, testbed.Host, "create", "clusterrolebinding", "krop", "--clusterrole=cluster-admin", "--user=krop")
	accept := "--host-identity=" + kubectl(t, testbed.Host, "get", "logicalcluster", "cluster", "-o", "jsonpath={.metadata.uid}")

	contains(t, post(t, testbed.Consumer, "Vault", "new", ""), unavailable)
	kubectl(t, testbed.Consumer, "delete", "vault", "waits", "--wait=false")
	contains(t, awaitCheck(t, accept), "WrongHost")
	restart(t)
	awaitLog(t, accept)
	contains(t, post(t, testbed.Consumer, "Vault", "new", ""), unavailable)
	await(t, "can't be deleted: the host cluster can't be reached", func() string { return kubectl(t, testbed.Consumer, "get", "vault", "waits", "-o", "json") })
	if secret := secretOf(t, "moves"); secret != "" {
		t.Errorf("%s was created on the wrong host", secret)
	}

	restart(t, accept)
	await(t, "moves", func() string { return secretOf(t, "moves") })
	restart(t)
	create(t, testbed.Consumer, "Vault", "new", "")
}
