// Package reservation keeps two consumers from using one Secret on a plane that they share, or one external object such as a database. An
// operator makes these under a name that it finds in a child, so krop can neither hash the name nor mark them. A record in etcd says whose
// they are.
package reservation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// grace is how long a name stays reserved for a child that is not written yet. At least half of it is left when Check returns,
	// which is longer than a write takes.
	grace = 5 * time.Minute
	// maxAttempts bounds how often Check starts over because others have changed the record.
	maxAttempts = 8
)

// ErrTaken says that the name is another consumer's.
var ErrTaken = errors.New("the name is reserved for another consumer")

var errContended = errors.New("the reservation keeps changing")

// Request is an instance that is about to use a Secret, or has just read it.
type Request struct {
	Secret   Secret
	Consumer logicalcluster.Name
	// Children are those of the instance that name the Secret, or are about to. Without any, nothing is reserved.
	Children []Child
	// Unread says that the instance doesn't read the Secret, so that krop may lack the right to.
	Unread bool
	// DryRun says that no record is written.
	DryRun bool
}

// Child is a child on the plane of the reserved name.
type Child struct {
	plane.Object
	// Planned says that its template has the name.
	Planned bool
	// Live is nil unless the child exists and has the name.
	Live *unstructured.Unstructured
}

// Check fails with ErrTaken if the consumer must neither read the Secret nor write a child that names it. Otherwise it reserves the
// name. isShared says that several consumers have used the Secret before it was reserved; all of them may continue.
func Check(ctx context.Context, store Store, at plane.Plane, request Request) (isShared bool, err error) {
	err = update(ctx, store, request.Secret.key(), func(next *record) (save bool, err error) {
		if len(next.Users)+len(request.Children) == 0 {
			return false, nil
		}
		d := decision{Request: request, record: *next}
		d.evidence, err = look(ctx, at, request.Secret)
		isDenied := request.Unread && apierrors.IsForbidden(err)
		if err == nil || isDenied {
			err = d.decide(ctx)
		}
		d.record.Denied = isDenied
		*next, isShared = d.record, len(d.record.Users) > 1
		return !request.DryRun && len(request.Children) > 0, err
	})
	return isShared && err == nil, err
}

// IsSettled says whether the consumer may use the name whatever the children are: it is the only user, or all may use the Secret, or no
// child names it. It is false if the record can't be read.
func IsSettled(ctx context.Context, store Store, request Request) bool {
	stored, err := load(ctx, store, request.Secret.key())
	if err != nil || len(stored.Users) == 0 {
		return err == nil && len(request.Children) == 0
	}
	return stored.Open || (len(stored.Users) == 1 && stored.Users[0].Consumer == request.Consumer)
}

// decision turns the stored record into the next one.
type decision struct {
	Request
	evidence
	record record
}

func (d *decision) decide(ctx context.Context) error {
	if err := d.dropFormerUsers(ctx); err != nil {
		return err
	}
	if len(d.record.Users) == 0 {
		if err := d.begin(ctx); err != nil {
			return err
		}
	}
	switch at := slices.IndexFunc(d.record.Users, d.isOwn); {
	case at >= 0:
		d.renew(&d.record.Users[at])
	case d.record.Open: // one user is enough to keep the record while the provider replaces the Secret
	case d.hasUsedBefore():
		d.record.Users = append(d.record.Users, user{Consumer: d.Consumer})
		d.renew(&d.record.Users[len(d.record.Users)-1])
	default:
		return ErrTaken
	}
	return nil
}

func (d *decision) isOwn(u user) bool { return u.Consumer == d.Consumer }

// dropFormerUsers removes the other consumers who have nothing to do with the name any more. For a newcomer, any Secret of the name
// counts as theirs: an operator may have replaced it since krop last saw it.
func (d *decision) dropFormerUsers(ctx context.Context) error {
	if d.live != nil && !slices.ContainsFunc(d.record.Users, d.isOwn) {
		return nil
	}
	var kept []user
	for _, u := range d.record.Users {
		stays := d.isOwn(u) && !d.record.Open || d.live != nil && (d.record.Open || d.live.GetUID() == u.Seen)
		if !stays {
			var err error
			if stays, err = u.names(ctx, d.at, d.secret); err != nil {
				return err
			}
		}
		if stays {
			kept = append(kept, u)
		}
	}
	d.record.Users = kept
	return nil
}

// begin starts a record. A Secret that exists already may be from before an upgrade, or newer than a restored backup.
func (d *decision) begin(ctx context.Context) error {
	d.record = record{Secret: d.Secret, Since: time.Now(), Users: []user{{Consumer: d.Consumer}}}
	if d.live == nil {
		return nil
	}
	first, err := d.firstUser(ctx, d.Children)
	if first == nil {
		first = d.formerUser(d.Consumer, d.Children)
	} else if first.Consumer == "" { // an object that the instance adopts
		first.Consumer = d.Consumer
	}
	if d.record.Open = first == nil; first != nil {
		d.record.Users[0] = *first
	}
	return err
}

// hasUsedBefore says whether krop has written the name into one of the children before there was a record.
func (d *decision) hasUsedBefore() bool {
	return slices.ContainsFunc(d.Children, func(child Child) bool {
		return d.isWrittenInto(child) && child.Live.GetCreationTimestamp().Time.Before(d.record.Since)
	})
}

// renew notes what keeps the name reserved for the consumer.
func (d *decision) renew(u *user) {
	if d.live != nil {
		u.Seen = d.live.GetUID()
	}
	u.renew(d.Children)
}
