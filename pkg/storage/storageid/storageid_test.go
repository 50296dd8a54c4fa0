package storageid

import (
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

func TestInstallationIsThatOfTheStorage(t *testing.T) {
	t.Parallel()
	etcd := etcdtest.Run(t)
	var ids [3]string
	for i, key := range []string{"/krop-installation", "/krop-installation", "/other-installation"} {
		var err error
		if ids[i], err = Installation(t.Context(), etcdtest.Client(t, etcd), key); err != nil {
			t.Fatal(err)
		}
	}
	if ids[0] == "" || ids[0] != ids[1] || ids[0] == ids[2] || len(validation.IsValidLabelValue(ids[0])) > 0 {
		t.Errorf("identities: %q", ids)
	}
}

func TestInstallationIsKnownWhileEtcdIsFull(t *testing.T) {
	t.Parallel()
	etcd := etcdtest.Run(t)
	before, err := Installation(t.Context(), etcdtest.Client(t, etcd), "/krop-installation")
	if err != nil {
		t.Fatal(err)
	}
	full := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, Alarm: etcdserverpb.AlarmType_NOSPACE}
	if _, err := etcd.Server.Alarm(t.Context(), full); err != nil {
		t.Fatal(err)
	}
	if _, err := Installation(t.Context(), etcdtest.Client(t, etcd), "/other-installation"); err == nil {
		t.Fatal("etcd takes writes, though it is full")
	}
	after, err := Installation(t.Context(), etcdtest.Client(t, etcd), "/krop-installation")
	if err != nil || after != before {
		t.Errorf("the installation is %q (%v), and was %q", after, err, before)
	}
}
