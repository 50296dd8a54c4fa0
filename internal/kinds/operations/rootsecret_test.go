package operations

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
)

func TestAllReplicasGetOneSecretThatIsEncryptedAtRest(t *testing.T) {
	for _, older := range []string{"", "UNENCRYPTEDBEFORE"} {
		t.Run(older, func(t *testing.T) {
			s := prepare(t)
			client := s.config.Storage.Client()
			if older != "" {
				_, err := client.KV.Put(s.ctx, "/krop/operation-secret", older)
				s.must(err)
			}
			var replicas sync.WaitGroup
			got, errs := make([]string, 8), make([]error, 8)
			for i := range got {
				replicas.Go(func() { got[i], errs[i] = New(s.config).rootSecret(s.ctx) })
			}
			replicas.Wait()
			secret, err := s.controller.rootSecret(s.ctx)
			s.must(err)
			s.equal([]bool{len(secret) > 16, operationplan.Fits(older, secret)}, []bool{true, true})
			for i := range got {
				s.must(errs[i])
				s.equal(got[i], secret)
			}
			all, err := client.KV.Get(s.ctx, "/", clientv3.WithPrefix())
			s.must(err)
			stored := fmt.Sprint(all.Kvs)
			s.contains(stored, "operationsecrets", "k8s:enc:aesgcm")
			s.equal(strings.Contains(stored, secret), false)
		})
	}
}
