// Package fence makes a check of stored objects and the write that depends on it one transaction in etcd.
//
// A check names its subjects. Each subject has an empty key in etcd. The transaction that stores the object requires that these keys
// were not written since the check began, and writes them. So of two writes with a common subject, the later one has seen the earlier
// one in its check. Nothing is locked or leased: a replica that is paused or killed holds up no other, and leaves nothing behind.
package fence

import (
	"context"
	"fmt"
	"hash/crc32"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	// folder is below krop's prefix. No logical cluster can have this name.
	folder = "/_fences/"
	// buckets bounds the keys, which are never deleted: so many scopes with so many names each. Subjects that share a key only cause
	// a check to be repeated.
	buckets = 256
	// maxNames is how many names of a scope are told apart. etcd allows 128 conditions in a transaction, and a write has three scopes.
	maxNames = 32
	// maxAttempts bounds the transactions of a write. Each one that fails means that another write has succeeded.
	maxAttempts = 20
	// retryAfterSeconds is when the client of such a write should try again.
	retryAfterSeconds = 1
)

// Subject is what a check is about: some names in a scope or, without names, all of it.
type Subject struct {
	Scope string
	Names []string
}

// Fences guards the writes of one etcd client. Safe for concurrent use.
type Fences struct {
	kubernetes.Interface
	kv     clientv3.KV
	prefix string
}

// Install makes all stores that use the client obey guards. It must be called before they write.
func Install(client *kubernetes.Client, prefix string) *Fences {
	fences := &Fences{Interface: client.Kubernetes, kv: client.KV, prefix: prefix + folder}
	client.Kubernetes = fences
	return fences
}

// Guard has the checks of one write. A nil Guard only runs them. Not safe for concurrent use.
type Guard struct {
	fences   *Fences
	checks   []func(context.Context) error
	subjects []Subject
	// revision is that of etcd before the first check.
	revision int64
}

type guardKey struct{}

// Guard returns a guard for the next object that is stored with the returned context. It is nil if the Fences are.
func (f *Fences) Guard(ctx context.Context) (context.Context, *Guard) {
	if f == nil {
		return ctx, nil
	}
	guard := &Guard{fences: f}
	return context.WithValue(ctx, guardKey{}, guard), guard
}

// Check runs a check, which must read consistently. If a write with a common subject is stored before the guarded one, the check
// runs again, and its error is that of the guarded write.
func (g *Guard) Check(ctx context.Context, check func(context.Context) error, subjects ...Subject) error {
	if g == nil {
		return check(ctx)
	}
	if len(g.checks) == 0 {
		now, err := g.fences.kv.Get(ctx, g.fences.prefix, clientv3.WithCountOnly())
		if err != nil {
			return fmt.Errorf("reading the revision of etcd: %w", err)
		}
		g.revision = now.Header.Revision
	}
	g.checks, g.subjects = append(g.checks, check), append(g.subjects, subjects...)
	return check(ctx)
}

// Reset forgets all checks.
func (g *Guard) Reset() {
	if g != nil {
		g.checks, g.subjects = nil, nil
	}
}

// OptimisticPut implements kubernetes.Interface. k8s.io/apiserver stores all objects with it.
func (f *Fences) OptimisticPut(ctx context.Context, key string, value []byte, expected int64, options kubernetes.PutOptions) (kubernetes.PutResponse, error) {
	guard, _ := ctx.Value(guardKey{}).(*Guard)
	if guard == nil || len(guard.checks) == 0 {
		return f.Interface.OptimisticPut(ctx, key, value, expected, options)
	}
	unchanged, put := clientv3.Compare(clientv3.ModRevision(key), "=", expected), clientv3.OpPut(key, string(value), clientv3.WithLease(options.LeaseID))
	for range maxAttempts {
		conditions, marks := guard.transaction()
		answer, err := f.kv.Txn(ctx).If(append(conditions, unchanged)...).Then(append(marks, put)...).Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return kubernetes.PutResponse{}, err
		}
		result, found := resultOf(answer)
		if result.Succeeded || found != expected {
			return result, nil
		}
		if err := guard.checkAgain(ctx, result.Revision); err != nil {
			return kubernetes.PutResponse{}, err
		}
	}
	return kubernetes.PutResponse{}, apierrors.NewTooManyRequests("too many writes need the same limits or names at the same time", retryAfterSeconds)
}

// resultOf also returns the version of the object that a failed transaction has found; 0 if there is none.
func resultOf(answer *clientv3.TxnResponse) (result kubernetes.PutResponse, found int64) {
	result = kubernetes.PutResponse{Succeeded: answer.Succeeded, Revision: answer.Header.Revision}
	if stored := answer.Responses[0].GetResponseRange().GetKvs(); len(stored) > 0 {
		result.KV, found = stored[0], stored[0].ModRevision
	}
	return result, found
}

func (g *Guard) checkAgain(ctx context.Context, revision int64) error {
	g.revision = revision
	for _, check := range g.checks {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// transaction returns what must hold for the subjects, and the writes by which later transactions notice this one. The key of a
// whole scope is the prefix of the keys of its names.
func (g *Guard) transaction() (conditions []clientv3.Cmp, marks []clientv3.Op) {
	unwritten := func(key string) clientv3.Cmp { return clientv3.Compare(clientv3.ModRevision(key), "<", g.revision+1) }
	written := sets.New[string]() // etcd rejects two writes of a key
	for _, subject := range g.subjects {
		scope := g.fences.prefix + bucket(subject.Scope) + "-"
		if len(subject.Names) == 0 || len(subject.Names) > maxNames {
			conditions = append(conditions, unwritten(scope).WithPrefix())
			written.Insert(scope)
			continue
		}
		conditions = append(conditions, unwritten(scope))
		for _, name := range subject.Names {
			conditions = append(conditions, unwritten(scope+bucket(name)))
			written.Insert(scope + bucket(name))
		}
	}
	for key := range written {
		marks = append(marks, clientv3.OpPut(key, ""))
	}
	return conditions, marks
}

func bucket(text string) string { return fmt.Sprintf("%02x", crc32.ChecksumIEEE([]byte(text))%buckets) }
