package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/cli/testcase"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// givenKeys are the keys of statuses and objects.
func (c *caseRun) givenKeys() sets.Set[string] {
	return sets.KeySet(c.Statuses).Union(sets.KeySet(c.Objects))
}

// given is what statuses and objects have for a key; nil if neither has it.
func (c *caseRun) given(key string) (fields testcase.Fields) {
	if object, has := c.Objects[key]; has {
		fields = mergeFields(nil, object)
	}
	if status, has := c.Statuses[key]; has {
		fields = mergeFields(fields, testcase.Fields{"status": status})
	}
	return fields
}

// patch is what the case gives under an id for one object of a node.
func (c *caseRun) patch(id v1alpha1.NodeID, node *engine.NodePlan, index int) (patch testcase.Fields) {
	keys := []string{string(id)}
	if node.Collection && !node.External {
		keys = append(keys, fmt.Sprintf("%s[%s]", id, cmp.Or(node.Children[index].ProducedKey, strconv.Itoa(index))))
	}
	for _, key := range keys {
		if fields := c.given(key); fields != nil {
			patch = mergeFields(patch, fields)
			c.usedKeys.Insert(key)
		}
	}
	return patch
}

// checkKeys rejects unknown ids, and given fields that the resource's kind doesn't have.
func (c *caseRun) checkKeys() error {
	keys := c.givenKeys()
	if c.Expect != nil {
		keys = keys.Union(sets.KeySet(c.Expect.Children)).Union(sets.KeySet(c.Expect.Waiting))
	}
	var errs []error
	for _, key := range sets.List(keys) {
		id, _, _ := strings.Cut(key, "[")
		schema := c.current.schemas[v1alpha1.NodeID(id)]
		if schema == nil && c.earlier != nil {
			schema = c.earlier.schemas[v1alpha1.NodeID(id)]
		}
		if schema == nil {
			errs = append(errs, fmt.Errorf("the blueprint has no resource %q: its ids are %v", id, sets.List(sets.KeySet(c.current.schemas))))
		} else if fields := c.given(key); fields != nil {
			for _, err := range testcase.CheckFields(field.NewPath(key), fields, schema) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

// checkUsed rejects what the case gives in vain: it then tests something else than its author thinks.
func (c *caseRun) checkUsed() error {
	var errs []error
	for _, key := range sets.List(c.givenKeys().Difference(c.usedKeys)) {
		errs = append(errs, fmt.Errorf("the fields for %q are not used: no such child is rendered, and no such object is read by name", key))
	}
	for _, d := range c.files {
		if !c.usedFiles.Has(d.Object) {
			errs = append(errs, fmt.Errorf("%s: %s", d.File, d.unused()))
		}
	}
	return errors.Join(errs...)
}
