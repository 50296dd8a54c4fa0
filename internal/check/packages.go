package check

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	packageKinds    = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "packages"}
	packageContents = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: v1alpha1.PackageContents}
)

type storedPackage struct {
	v1alpha1.Package
	at location
}

// packages are the stored Packages with their content.
type packages struct {
	stored []*storedPackage
	// intact has the content that matches its digest, as workspace/digest.
	intact map[string]bool
}

func (p *packages) add(at location, value []byte) error {
	stored := &storedPackage{at: at}
	p.stored = append(p.stored, stored)
	return json.Unmarshal(value, &stored.Package)
}

// addContent takes a key whose namespace is the workspace, and whose name is the digest.
func (p *packages) addContent(at location, value []byte) error {
	var content struct{ Manifest, Layer []byte }
	if err := json.Unmarshal(value, &content); err != nil {
		return err
	}
	digestOf := func(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }
	if p.intact == nil {
		p.intact = map[string]bool{}
	}
	p.intact[at.namespace+"/"+at.name] = digestOf(content.Manifest) == at.name && strings.Contains(string(content.Manifest), digestOf(content.Layer))
	return nil
}

// checkPackages finds revisions that could not be installed without a registry, and objects that are missing.
func (l *look) checkPackages() {
	exists := sets.New[location]()
	for _, objects := range l.own {
		for _, at := range objects {
			exists.Insert(at)
		}
	}
	for _, p := range l.packages.stored {
		for _, revision := range p.Status.Revisions {
			for _, pin := range revision.Packages {
				if !l.packages.intact[p.at.cluster.String()+"/"+pin.Digest] {
					l.add(Unreadable, p.at, nil, fmt.Sprintf("the content of %s %s in its revision %d isn't stored, or is damaged", pin.Name, pin.Version, revision.Number))
				}
			}
		}
		if p.DeletionTimestamp == nil && p.Status.ProviderLostAt == nil {
			l.checkInstalled(p, exists)
		}
	}
}

func (l *look) checkInstalled(p *storedPackage, exists sets.Set[location]) {
	if ready := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Status != metav1.ConditionTrue {
		l.notChecked(fmt.Sprintf("the objects of the Package %q of %s", p.Name, p.at.cluster), errors.New("it is not ready: "+ready.Message))
		return
	}
	for _, row := range p.Status.Objects {
		resource := schema.GroupResource{Group: packageKinds.Group, Resource: strings.ToLower(row.Kind) + "s"}
		if row.State != v1alpha1.ObjectKept && !exists.Has(location{cluster: p.at.cluster, GroupResource: resource, name: row.Name}) {
			l.add(Stale, p.at, nil, fmt.Sprintf("it is ready, and its %s %q isn't stored", row.Kind, row.Name))
		}
	}
}
