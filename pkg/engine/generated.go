package engine

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A plan has placeholders for the generated keys of a Secret, and a record of their renewOn. So the desired hash changes with
// renewOn, and says nothing about the values. Whoever writes the Secret replaces the placeholders: see WithGenerated.

// MinGeneratedLength is the length of the shortest generated value. Shorter texts are too common to be hidden in messages.
const MinGeneratedLength = 8

// GeneratedKey is a key of a Secret whose value is random.
type GeneratedKey struct {
	Name   string
	Length int
}

// Placeholder stands for the value in plans and dry runs. It has the same length and alphabet, so that it passes the same validation.
func (k GeneratedKey) Placeholder() string {
	const word = "placeholder"
	return strings.Repeat(word, k.Length/len(word)+1)[:k.Length]
}

// PlanGenerated adds placeholders and record to a rendered Secret. renewOn has the results for the keys that have one.
func (n *Node) PlanGenerated(secret *unstructured.Unstructured, renewOn map[string]string) error {
	hashes := make(map[string]string, len(n.Generated))
	for _, key := range n.Generated {
		hashes[key.Name] = ""
		unstructured.RemoveNestedField(secret.Object, secretStringData, key.Name) // an expression may give all of stringData
		if err := unstructured.SetNestedField(secret.Object, encode(key.Placeholder()), secretData, key.Name); err != nil {
			return err
		}
	}
	for key, result := range renewOn {
		hashes[key] = digest(result) // it may be long, or confidential
	}
	return setRenewOn(secret, hashes)
}

func setRenewOn(secret *unstructured.Unstructured, hashes map[string]string) error {
	record, err := json.Marshal(hashes)
	if err != nil {
		return err
	}
	return unstructured.SetNestedField(secret.Object, string(record), "metadata", "annotations", v1alpha1.AnnotationRenewOn)
}

// WithGenerated returns a planned child with the generated values of live, which may be nil. A value comes from draw if live lacks
// it, or has recorded another renewOn. To add or remove renewOn is no change of it.
func (n *Node) WithGenerated(child, live *unstructured.Unstructured, draw func(GeneratedKey) string) *unstructured.Unstructured {
	if live == nil {
		live = &unstructured.Unstructured{}
	}
	if child = n.withDroppedKeys(child, live); len(n.Generated) == 0 {
		return child
	}
	out, wanted, recorded := child.DeepCopy(), renewOnOf(child), renewOnOf(live)
	for _, key := range n.Generated {
		value, was, is := key.valueIn(live), recorded[key.Name], wanted[key.Name]
		if value == "" || was != "" && is != "" && was != is {
			value = draw(key)
		}
		_ = unstructured.SetNestedField(out.Object, encode(value), secretData, key.Name) // PlanGenerated has set this field
	}
	return out
}

// withDroppedKeys keeps the generated keys of live that the plan no longer has. Nobody could make their values again, so an edit of the
// blueprint only removes them if it says holdsData: false.
func (n *Node) withDroppedKeys(child, live *unstructured.Unstructured) *unstructured.Unstructured {
	if !isSecret(live) || n.Data != nil && !*n.Data {
		return child
	}
	out := child
	for name, hash := range renewOnOf(live) {
		value := GeneratedKey{Name: name}.valueIn(live)
		if _, isPlanned, _ := unstructured.NestedFieldNoCopy(withStringData(child.Object), secretData, name); isPlanned || value == "" {
			continue
		}
		out = out.DeepCopy()
		hashes := map[string]string{name: hash}
		maps.Copy(hashes, renewOnOf(out))
		_, _ = unstructured.SetNestedField(out.Object, encode(value), secretData, name), setRenewOn(out, hashes) // the API server rejects other types
	}
	return out
}

// LacksGenerated says whether one of the node's children has no value for a generated key.
func (n *Node) LacksGenerated(live *unstructured.Unstructured) bool {
	return slices.ContainsFunc(n.Generated, func(key GeneratedKey) bool { return key.valueIn(live) == "" })
}

// valueIn is empty if the Secret lacks the key, or has the placeholder, as after somebody has applied the output of krop render.
func (k GeneratedKey) valueIn(secret *unstructured.Unstructured) string {
	encoded, _, _ := unstructured.NestedString(secret.Object, secretData, k.Name)
	value, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || string(value) == k.Placeholder() {
		return ""
	}
	return string(value)
}

// renewOnOf is empty if the record is absent or damaged, which renews nothing.
func renewOnOf(secret *unstructured.Unstructured) map[string]string {
	var hashes map[string]string
	if json.Unmarshal([]byte(secret.GetAnnotations()[v1alpha1.AnnotationRenewOn]), &hashes) != nil {
		return nil
	}
	return hashes
}

func encode(value string) string { return base64.StdEncoding.EncodeToString([]byte(value)) }
