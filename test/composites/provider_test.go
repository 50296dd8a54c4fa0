package composites

import (
	"encoding/base64"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// The other tests rely on this behaviour.
func TestTheProviderResolvesPublishesAndDeletes(t *testing.T) {
	t.Parallel()
	for group, secret := range map[string]string{"sql.example.com": "name: GROUP, namespace: default", "sql.m.example.com": "name: GROUP"} {
		t.Run(group, func(t *testing.T) {
			host := terminal{t, testbed.Host}
			objects := strings.ReplaceAll(testdata(t, "provider.yaml", "SECRET", secret), "GROUP", group)
			host.apply(objects)
			host.pipe(objects, "wait --for=condition=Ready --timeout=2m -f -")
			if grant := external(t, "Grant", group); grant.Database != "data/"+group || grant.User != group {
				t.Errorf("the grant is %+v", grant)
			}
			host.run("get -o yaml secret "+group, base64.StdEncoding.EncodeToString([]byte(external(t, "User", group).Password)))
			host.pipe(objects, "delete --timeout=2m -f -")
			if left := external(t, "Database", "data/"+group); left != nil {
				t.Errorf("the database is left: %+v", left)
			}
		})
	}
}
