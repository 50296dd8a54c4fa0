package packages

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

func TestNothingIsWrittenWhileRightsCannotBeRead(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.must(s.apply("db", "^1"))
	s.controller.Planes = unreadRights{s}
	s.pass()
	s.has("")
	s.rejects(s.apply("db", "1.0.0"), apierrors.IsServiceUnavailable, "rights")
}

func TestAnotherPackagesSecretIsUsedOnlyForAWriterWhoMayReadIt(t *testing.T) {
	s := start(t)
	s.lockstep(">=1", "a", "b")
	s.controller.Planes = pullSecret{s}
	s.must(s.edit("b", set("pullSecretRef", map[string]any{"namespace": "default", "name": "pull"})))
	s.as("bob")
	s.denied = []string{"bob get secrets"}
	s.install("a", "2.0.0")
	s.contains(s.warnings, `"bob" may not get the Secret default/pull`)
	s.has("a=1 b=1 lib=1")
	s.as("alice")
	s.install("a", "^2")
	s.has("a=2 b=2 lib=2")
}

// pullSecret serves a Secret that the registry does not ask for.
type pullSecret struct{ *setup }

func (p pullSecret) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return p, nil
}

func (p pullSecret) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	config := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"auths": {%q: {"username": "reader", "password": "word"}}}`, p.host))
	return &unstructured.Unstructured{Object: map[string]any{"data": map[string]any{".dockerconfigjson": config}}}, nil
}

func (p pullSecret) OnHost(v1alpha1.HostKey) plane.Planes { return p }

func TestStoredContentIsOnlyForItsWorkspaceAndItsDigest(t *testing.T) {
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("web 1.0.0", blueprint("web", "1"))
	s.install("db", "^1")
	s.must(s.apply("web", "^1"))
	db, web := rootOf(currentPins(s.stored("db"))), rootOf(currentPins(s.stored("web")))
	if _, err := s.controller.read(s.ctx, "another", db, nil); !errors.Is(err, errNoContent) {
		t.Errorf("in another workspace: %v", err)
	}
	document, err := s.controller.Contents.Get(s.ctx, etcd.BlobKey{Owner: provider, Name: web.Digest})
	s.must(err)
	s.must(s.controller.Contents.Put(s.ctx, etcd.BlobKey{Owner: provider, Name: db.Digest}, document))
	s.pass()
	s.contains(readyOf(s.stored("db")).Message, errNoContent.Error())
	if s.live(kindBlueprint, "db") == nil {
		t.Error("damaged content has removed the blueprint")
	}
}

func TestAWaitingRevisionLendsItsAuthorToNoOtherContent(t *testing.T) {
	s := start(t)
	s.lockstep("1.0.0", "a", "b")
	s.install("a", "2.0.0")
	for isOther, want := range map[bool]string{false: "alice", true: "bob"} {
		p, chosen := s.stored("a"), versions{}
		pins := slices.Clone(p.Status.Pending.Packages)
		if isOther {
			pins[0].Digest = s.push("lib 2.0.0", blueprint("lib", "3"))
		}
		chosen.set(pins, origin{title: "b", author: &v1alpha1.PackageAuthor{Username: "bob"}})
		chosen.follow(p)
		if p.Status.Pending != nil || p.Status.Author.Username != want {
			t.Errorf("the author is %v, want %s; pending: %v", p.Status.Author, want, p.Status.Pending)
		}
	}
}

func TestARollbackNeedsThePresentKeysSignature(t *testing.T) {
	s := start(t)
	key, sign := s.signer()
	s.push("db 1.0.0", blueprint("db", "1"))
	s.install("db", "^1")
	sign("db", s.push("db 2.0.0", blueprint("db", "2")))
	s.install("db", "^2", set("publicKey", key))
	s.rejects(s.edit("db", annotate(v1alpha1.AnnotationRollbackTo, "1")), apierrors.IsInvalid, "Set spec.version instead")
}
