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

// Site is a plane that consumers share: a provider's workspace or a host.
type Site struct {
	Target   v1alpha1.Target     `json:"target"`
	Provider logicalcluster.Name `json:"provider"`
	// Host is empty for the administrator's host.
	Host string `json:"host,omitempty"`
}

// Secret is the name of a Secret on a shared plane.
type Secret struct {
	Site
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

func (s Secret) key() string { return s.keyOf(s.Namespace, s.Name) }

// keyOf is one segment, so that it is not taken for that of an API object.
func (s Site) keyOf(name ...string) string {
	if s.Target != v1alpha1.TargetHost {
		s.Host = ""
	} else if s.Host == "" {
		s.Provider = "" // all providers share this host
	}
	return strings.Join(append([]string{string(s.Target), s.Provider.String(), s.Host}, name...), ",")
}

// record is stored as JSON. It is about either a Secret or an external object.
type record struct {
	Secret   Secret      `json:"secret,omitzero"`
	External *externalOn `json:"external,omitempty"`
	Since    time.Time   `json:"since"`
	// Open says that the Secret existed before any child named it, so that all consumers may use it.
	Open  bool   `json:"open,omitempty"`
	Users []user `json:"users"`
	// Denied says that krop may not read the Secret, so that only children keep the name reserved.
	Denied bool `json:"denied,omitempty"`
}

// user is a consumer whose children have the name, or have done so.
type user struct {
	// Consumer is empty if only the Secret shows that there was one.
	Consumer logicalcluster.Name `json:"consumer"`
	Children []childName         `json:"children,omitempty"`
	// Seen is the UID of the Secret that the consumer has had last.
	Seen types.UID `json:"seen,omitempty"`
	// Until is set while none of the children is written.
	Until time.Time `json:"until,omitzero"`
	// Outlives says that the external object may stay when the child is deleted, or gets another name. krop never learns when it goes.
	Outlives bool `json:"outlives,omitempty"`
	// SameAs is the key of the record that has Outlives for this one. That has the name with the location as the operator has completed it.
	SameAs string `json:"sameAs,omitempty"`
	// Instance is set for what may be a name of data, which has a user for each instance.
	Instance string `json:"instance,omitempty"`
	// Root is the consumer for whom a nested instance in another workspace was made.
	Root      logicalcluster.Name `json:"root,omitempty"`
	Blueprint string              `json:"blueprint,omitempty"`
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

// renew notes the children that keep the name reserved.
func (u *user) renew(children []Child) {
	for _, child := range children[:min(len(children), maxChildren)] {
		u.add(child.Object)
	}
	switch {
	case slices.ContainsFunc(children, func(child Child) bool { return child.Live != nil }):
		u.Until = time.Time{}
	case time.Until(u.Until) < grace/2:
		u.Until = time.Now().Add(grace)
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

// update lets decide change a record, which is empty if there is none. It starts over if somebody else has changed the record meanwhile.
func update(ctx context.Context, store Store, key string, decide func(*record) (save bool, err error)) error {
	for range maxAttempts {
		stored, err := load(ctx, store, key)
		if err != nil {
			return err
		}
		if save, err := decide(&stored.record); !save || err != nil {
			return err
		}
		raw, err := json.Marshal(stored.record)
		if err != nil || bytes.Equal(raw, stored.raw) {
			return err
		}
		if saved, err := store.PutIf(ctx, key, raw, stored.version); saved || err != nil {
			return err
		}
	}
	return errContended
}
