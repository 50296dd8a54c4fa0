package plane

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// shareEqualParts keeps what the objects of a page have in common only once. A reflector holds all pages until it has the last one.
// The objects stay equal to what was listed, but nobody may change their FieldsV1.
func shareEqualParts(page runtime.Object) {
	list, ok := page.(*metav1.PartialObjectMetadataList)
	if !ok {
		return
	}
	texts, fields := textPool{}, map[string]*metav1.FieldsV1{}
	for i := range list.Items {
		of := &list.Items[i]
		of.Labels, of.Annotations = texts.shareMap(of.Labels), texts.shareMap(of.Annotations)
		texts.share(&of.APIVersion, &of.Kind, &of.Namespace)
		for j := range of.OwnerReferences {
			owner := &of.OwnerReferences[j]
			texts.share(&owner.APIVersion, &owner.Kind, &owner.Name)
		}
		for j := range of.ManagedFields {
			entry := &of.ManagedFields[j]
			texts.share(&entry.Manager, &entry.APIVersion, &entry.FieldsType)
			if entry.FieldsV1 == nil {
				continue
			}
			raw := entry.FieldsV1.GetRawString()
			if equal, known := fields[raw]; known {
				entry.FieldsV1 = equal
			} else {
				fields[raw] = entry.FieldsV1
			}
		}
	}
}

// textPool holds the first copy of each string.
type textPool map[string]string

func (p textPool) share(texts ...*string) {
	for _, text := range texts {
		if equal, known := p[*text]; known {
			*text = equal
		} else {
			p[*text] = *text
		}
	}
}

func (p textPool) shareMap(values map[string]string) map[string]string {
	if values == nil {
		return nil
	}
	shared := make(map[string]string, len(values))
	for key, value := range values {
		p.share(&key, &value)
		shared[key] = value
	}
	return shared
}
