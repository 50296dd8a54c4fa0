package plane

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

var (
	// ErrWrongHost is wrapped by errors that say that the cluster at the host's address has not shown the pinned identity.
	ErrWrongHost = errors.New("the host counts as unreachable")
	// ErrHostNotPinned says that krop uses a host that it can't identify, as it did before it needed that right.
	ErrHostNotPinned = errors.New("krop may not read the host's identity, and would not notice another cluster at its address")
)

// HostPinFolder is where etcd has the host's identity, below the prefix.
const HostPinFolder = "host-identity"

const (
	// pinName is the name of the identity in HostPins.
	pinName = "uid"
	// pinMaxAge is how late a replica may notice that another one has pinned a host, or that krop has got the right to.
	pinMaxAge = 15 * time.Second
)

// HostPins stores the host's identity. etcd.Values implements it.
type HostPins interface {
	// Get reads a value; nil if there is none.
	Get(ctx context.Context, name string) (value []byte, version int64, err error)
	// Put writes a value.
	Put(ctx context.Context, name string, value []byte) error
}

// identityPaths are the objects whose UID identifies a workspace of kcp, and a cluster. In a workspace, kube-system may come and go.
var identityPaths = []string{"/apis/core.kcp.io/v1alpha1/logicalclusters/cluster", "/api/v1/namespaces/kube-system"}

// hostIdentity compares the cluster at the host's address with the pinned one.
type hostIdentity struct {
	client   rest.Interface
	pins     HostPins
	accepted string // by the administrator; may be empty
	// ofProvider says that the identity is that of a Host, which the administrator's flag doesn't change.
	ofProvider bool
	// cache loses the host's children when another cluster answers, since a watch of the former one may stay open. May be nil.
	cache    *childcache.Cache
	cacheKey string

	// failed gets a value when a request finds the host down. May be nil.
	failed chan struct{}

	// passedAt is when the last comparison began, if the host has passed it. Callers for which that is recent enough wait for no other.
	passedAt atomic.Pointer[time.Time]

	turn     *semaphore.Weighted // guards the rest
	pinned   string
	path     string // at which the host has shown it; empty if it hasn't
	pinnedAt time.Time
	began    time.Time // of the last comparison
	result   error
	user     string // whom the host has last refused; empty if it hasn't said
}

// verify returns the result of a comparison that has begun after since. Callers that wait at the same time share one.
func (h *hostIdentity) verify(ctx context.Context, since time.Time) error {
	if passed := h.passedAt.Load(); passed != nil && passed.After(since) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := h.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer h.turn.Release(1)
	if errors.Is(h.result, ErrHostNotPinned) {
		since = since.Add(-pinMaxAge)
	}
	if h.began.After(since) {
		return h.result
	}
	began := time.Now()
	err := h.compare(ctx)
	if errors.Is(err, ErrWrongHost) {
		h.cache.Drop(h.cacheKey)
	}
	if err == nil {
		h.passedAt.Store(&began)
	} else {
		h.passedAt.Store(nil)
	}
	if err == nil || errors.Is(err, ErrWrongHost) || errors.Is(err, ErrHostNotPinned) {
		h.began, h.result = began, err
	} else {
		h.began = time.Time{}
	}
	return err
}

// compare takes one request while nothing changes.
func (h *hostIdentity) compare(ctx context.Context) error {
	if time.Since(h.pinnedAt) > pinMaxAge || h.result != nil {
		if err := h.loadPin(ctx); err != nil {
			return err
		}
	}
	if h.path != "" && h.pinned != "" {
		if uid, err := h.read(ctx, h.path); err != nil || uid == h.pinned {
			return err
		}
	}
	found, err := h.identify(ctx)
	if err != nil {
		return err
	}
	return h.admit(ctx, found)
}

func (h *hostIdentity) loadPin(ctx context.Context) error {
	pinned, _, err := h.pins.Get(ctx, pinName)
	if err == nil {
		h.pinned, h.pinnedAt = string(pinned), time.Now()
	}
	return err
}

// identify returns the identity of the cluster at the address; empty if krop may not read it.
func (h *hostIdentity) identify(ctx context.Context) (found string, err error) {
	h.path = ""
	for _, path := range identityPaths {
		uid, err := h.read(ctx, path)
		if err != nil {
			return "", err
		}
		if uid != "" && (found == "" || uid == h.pinned) {
			found, h.path = uid, path
		}
	}
	return found, nil
}

// admit pins the first cluster, or the one that the administrator has accepted, and rejects all others.
func (h *hostIdentity) admit(ctx context.Context, found string) error {
	if err := h.loadPin(ctx); err != nil {
		return err
	}
	expected := cmp.Or(h.pinned, h.accepted)
	switch {
	case found == "" && expected == "":
		return fmt.Errorf("%w: %s again", ErrHostNotPinned, h.rightsAdvice())
	case h.ofProvider && found != expected:
		return fmt.Errorf("%w: it has not shown the identity %s", ErrWrongHost, expected)
	case found == "":
		return fmt.Errorf("%w: krop may not read its identity, which has to be %s: check that it is the right cluster, and %s", ErrWrongHost, expected, h.rightsAdvice())
	case found == h.pinned:
		return nil
	case found != h.accepted && expected != "":
		return fmt.Errorf("%w: it is the cluster %s instead of %s: connect krop to the right one, or start krop with --host-identity=%s to create all children anew on this one",
			ErrWrongHost, found, expected, found)
	}
	if err := h.pins.Put(ctx, pinName, []byte(found)); err != nil {
		return err
	}
	h.pinned = found
	return nil
}

func (h *hostIdentity) rightsAdvice() string {
	return "apply the output of `krop manifests host" + advice.UserFlag(cmp.Or(h.user, advice.UnknownUser)) + "` there"
}

// read returns the UID of an object; empty if there is none, or krop may not read it.
func (h *hostIdentity) read(ctx context.Context, path string) (string, error) {
	began := time.Now()
	raw, err := h.client.Get().AbsPath(path).SetHeader("Accept", runtime.ContentTypeJSON).MaxRetries(0).DoRaw(ctx)
	if h.pins != nil { // the probe of a provider's Host is no call for children
		observe(v1alpha1.TargetHost, reach(err), began)
	}
	var refusal apierrors.StatusError // the error of DoRaw lacks the server's message
	if apierrors.IsForbidden(err) && json.Unmarshal(raw, &refusal.ErrStatus) == nil {
		h.user = advice.RefusedUser(&refusal)
	}
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return "", nil
	}
	if status, ok := answer(err); ok {
		err = errors.New(status.Message) // as a Status, it would pass for the answer to the caller's request
	}
	var object metav1.PartialObjectMetadata
	if err == nil {
		err = json.Unmarshal(raw, &object)
	}
	if err != nil {
		return "", fmt.Errorf("reading the host's identity: %w", err)
	}
	return string(object.UID), nil
}
