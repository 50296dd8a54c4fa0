package reservation

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// maxChildren bounds a record. The latest are kept.
const maxChildren = 16

// Store has the records. *etcd.Values is one.
type Store interface {
	Get(ctx context.Context, name string) (value []byte, version int64, err error)
	PutIf(ctx context.Context, name string, value []byte, version int64) (written bool, err error)
	Delete(ctx context.Context, name string, version int64) error
	Versions(ctx context.Context, prefix string) (map[string]int64, error)
}

// Secret is the name of a Secret in a provider's workspace or on a host.
type Secret struct {
	Target   v1alpha1.Target     `json:"target"`
	Provider logicalcluster.Name `json:"provider"`
	// Host is empty for the administrator's host.
	Host      string `json:"host,omitempty"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// key is one segment, so that it is not taken for that of an API object.
func (s Secret) key() string {
	if s.Target != v1alpha1.TargetHost {
		s.Host = ""
	} else if s.Host == "" {
		s.Provider = "" // all providers share this host
	}
	return strings.Join([]string{string(s.Target), s.Provider.String(), s.Host, s.Namespace, s.Name}, ",")
}

// record is stored as JSON.
type record struct {
	Secret Secret    `json:"secret"`
	Since  time.Time `json:"since"`
	// Open says that the Secret existed before any child named it, so that all consumers may use it.
	Open  bool   `json:"open,omitempty"`
	Users []user `json:"users"`
}

// user is a consumer whose children name the Secret, or have done so.
type user struct {
	// Consumer is empty if only the Secret shows that there was one.
	Consumer logicalcluster.Name `json:"consumer"`
	Children []childName         `json:"children,omitempty"`
	// Seen is the UID of the Secret that the consumer has had last.
	Seen types.UID `json:"seen,omitempty"`
	// Until is set while none of the children is written.
	Until time.Time `json:"until,omitzero"`
}

type childName struct {
	Group     string `json:"group,omitempty"`
	Version   string `json:"version"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

func (c childName) object() plane.Object {
	return plane.Object{GVR: schema.GroupVersionResource{Group: c.Group, Version: c.Version, Resource: c.Resource}, Namespace: c.Namespace, Name: c.Name}
}

func (u *user) add(child plane.Object) {
	if name := (childName{child.GVR.Group, child.GVR.Version, child.GVR.Resource, child.Namespace, child.Name}); !slices.Contains(u.Children, name) {
		u.Children = append(u.Children, name)
		u.Children = u.Children[max(0, len(u.Children)-maxChildren):]
	}
}

// entry is a record as it was read. Its version is 0 if there is none.
type entry struct {
	record
	raw     []byte
	version int64
}

func load(ctx context.Context, store Store, key string) (e entry, err error) {
	if e.raw, e.version, err = store.Get(ctx, key); err != nil || e.version == 0 {
		return e, err
	}
	if err := json.Unmarshal(e.raw, &e.record); err != nil {
		return e, fmt.Errorf("the reservation %s: %w", key, err)
	}
	return e, nil
}

// replace returns false if somebody else has changed the record.
func (e entry) replace(ctx context.Context, store Store, next record) (bool, error) {
	raw, err := json.Marshal(next)
	if err != nil || bytes.Equal(raw, e.raw) {
		return err == nil, err
	}
	return store.PutIf(ctx, next.Secret.key(), raw, e.version)
}
