package check

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// blueprint is a stored blueprint.
type blueprint struct {
	v1alpha1.ResourceGraphDefinition
	at        location
	export    v1alpha1.ExportKey // that it is published as
	revisions []*revision        // the newest last
}

type revision struct {
	v1alpha1.GraphRevision
	at location
	// missingFunctions is only known once functionsChecked is set.
	functionsChecked bool
	missingFunctions []string
}

// instance is what is compared of a stored instance.
type instance struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		Composition v1alpha1.Composition `json:"composition"`
		Conditions  []metav1.Condition   `json:"conditions"`
	} `json:"status"`

	at     location
	export v1alpha1.ExportKey
}

// readStorage reads all API objects below the backend's prefix. What can't be decoded is a difference.
func (l *look) readStorage(ctx context.Context) error {
	err := l.config.Storage.Each(ctx, func(key string, value []byte) {
		if schema, is := strings.CutPrefix(key, l.config.SchemasFolder+"/"); is {
			l.schemas[schema] = true
			return
		}
		exportCluster, at, is := parseKey(key)
		if !is {
			return
		}
		if err := l.decode(exportCluster, at, value); err != nil {
			l.unreadable = true
			l.add(Unreadable, at, nil, "it can't be decoded: "+err.Error())
		}
	})
	l.skipEarlierHomes()
	slices.SortFunc(l.revisions, func(a, b *revision) int { return cmp.Compare(a.Spec.Revision, b.Spec.Revision) })
	for _, b := range l.blueprints {
		for _, r := range l.revisions {
			if r.at.cluster == b.at.cluster && r.Spec.Blueprint == b.Name {
				b.revisions = append(b.revisions, r)
			}
		}
	}
	return err
}

func (l *look) decode(exportCluster logicalcluster.Name, at location, value []byte) (err error) {
	switch {
	case exportCluster != l.home.Cluster:
		i := &instance{at: at, export: v1alpha1.ExportKey{Cluster: exportCluster, Name: at.GroupResource.String()}}
		if err = json.Unmarshal(value, i); err == nil {
			l.instances = append(l.instances, i)
		}
	case at.GroupResource == blueprintKinds:
		b := &blueprint{at: at}
		if err = json.Unmarshal(value, &b.ResourceGraphDefinition); err == nil {
			b.export = v1alpha1.ExportKey{Cluster: at.cluster, Name: b.Status.ExportedAPI}
			l.blueprints = append(l.blueprints, b)
		}
	case at.GroupResource == hostKinds:
		err = l.hosts.add(value)
	case at.GroupResource == functionKinds:
		f := &function{at: at}
		l.functions, err = append(l.functions, f), json.Unmarshal(value, &f.Function)
	case at.GroupResource == operationKinds:
		op := &operation{at: at}
		l.operations, err = append(l.operations, op), json.Unmarshal(value, &op.Operation)
	case at.GroupResource == packageKinds:
		err = l.packages.add(at, value)
	case at.GroupResource == packageContents:
		return l.packages.addContent(at, value)
	case at.GroupResource == orphanKinds:
		err = l.addOrphan(value)
	case at.GroupResource == revisionKinds:
		r := &revision{at: at}
		if err = json.Unmarshal(value, &r.GraphRevision); err == nil {
			l.revisions = append(l.revisions, r)
		}
	}
	if err == nil && exportCluster == l.home.Cluster {
		err = l.own.add(at, value)
	}
	return err
}

// parseKey says where the API object of a key is, if it is the key of one.
func parseKey(key string) (exportCluster logicalcluster.Name, at location, is bool) {
	object, is := etcd.ParseKey(key)
	return object.ExportCluster, location{cluster: object.Cluster, GroupResource: object.Resource, namespace: object.Namespace, name: object.Name}, is
}
