package fence_test

import (
	"context"
	"errors"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/storage/fence"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func names(scope string, count int) fence.Subject {
	subject := fence.Subject{Scope: scope}
	for i := range count {
		subject.Names = append(subject.Names, strconv.Itoa(i))
	}
	return subject
}

func TestAWriteIsCheckedAgainIfAnotherCameBetween(t *testing.T) {
	server, err := etcdtest.Start(t.Context(), t.TempDir())
	must(t, err)
	defer server.Close()
	client, err := kubernetes.New(clientv3.Config{Endpoints: []string{etcdtest.URL(server)}})
	must(t, err)
	defer func() { _ = client.Close() }()
	fences, written := fence.Install(client, "/krop"), 0
	// write runs the check, and then stores a new object.
	write := func(check func() error, subjects ...fence.Subject) (stored bool, err error) {
		written++
		key := "/objects/" + strconv.Itoa(written)
		ctx, guard := fences.Guard(t.Context())
		must(t, guard.Check(ctx, func(context.Context) error { return check() }, subjects...))
		_, err = client.Kubernetes.OptimisticPut(ctx, key, []byte("x"), 0, kubernetes.PutOptions{})
		found, failure := client.KV.Get(ctx, key)
		must(t, failure)
		return found.Count == 1, err
	}
	overtake := func(subjects ...fence.Subject) error {
		_, err := write(func() error { return nil }, subjects...)
		return err
	}

	full := errors.New("there is no room any more")
	for name, test := range map[string]struct {
		slow, quick  fence.Subject
		second, want error // the answer of a second check, and of the write
	}{
		"the same name":   {names("a", 1), names("a", 1), full, full},
		"room for both":   {names("a", 1), names("a", 1), nil, nil},
		"another name":    {names("a", 1), fence.Subject{Scope: "a", Names: []string{"x"}}, full, nil},
		"another scope":   {names("a", 1000), names("b", 1000), full, nil},
		"one after many":  {names("a", 1), names("a", 1000), full, full},
		"many after one":  {names("a", 1000), names("a", 1), full, full},
		"many after many": {names("a", 1000), names("a", 1000), full, full},
	} {
		checks := 0
		stored, err := write(func() error {
			if checks++; checks == 1 {
				return overtake(test.quick)
			}
			return test.second
		}, test.slow)
		if !errors.Is(err, test.want) || stored != (test.want == nil) {
			t.Errorf("%s: %v, stored: %v; want %v", name, err, stored, test.want)
		}
	}

	must(t, overtake(names("a", 32), names("b", 32), names("c", 32))) // the largest transaction
	if stored, err := write(func() error { return overtake(names("a", 1)) }, names("a", 1)); stored || !apierrors.IsTooManyRequests(err) {
		t.Errorf("a write that is always overtaken: %v, stored: %v", err, stored)
	}

	ctx, guard := fences.Guard(t.Context())
	must(t, guard.Check(ctx, func(context.Context) error { return nil }, names("a", 1)))
	result, err := client.Kubernetes.OptimisticPut(ctx, "/objects/2", []byte("y"), 0, kubernetes.PutOptions{GetOnFailure: true})
	if err != nil || result.Succeeded || string(result.KV.Value) != "x" {
		t.Errorf("a write of an object that has changed: %+v, %v", result, err)
	}
}
