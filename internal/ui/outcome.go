package ui

import (
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// outcome is what the server says to a draft.
type outcome struct {
	YAML     string       `json:"yaml"`
	Errors   []fieldError `json:"errors,omitempty"`
	Warnings []string     `json:"warnings,omitempty"`
	// Outdated says that the instance no longer has the draft's base.
	Outdated bool `json:"outdated,omitempty"`
	Saved    bool `json:"saved,omitempty"`
	// Unanswered says that the error is no verdict on the draft.
	Unanswered bool `json:"unanswered,omitempty"`
	// MayBeSaved says that the write itself got no clear answer.
	MayBeSaved bool `json:"mayBeSaved,omitempty"`
	// Fields are those of the instance that an edit changes.
	Fields    []v1alpha1.FieldChange `json:"fields,omitempty"`
	Children  []childChange          `json:"children,omitempty"`
	Unchanged int                    `json:"unchanged,omitempty"`
	// Losses identifies the children that would be deleted or replaced. It is empty if there are none.
	Losses string `json:"losses,omitempty"`
	// asked is the consent that the write needs.
	asked string
}

type fieldError struct {
	// Field is empty if the error is about the whole request.
	Field   string `json:"field,omitempty"`
	Message string `json:"message"`
	// Required says that the field has no value.
	Required bool `json:"required,omitempty"`
}

type childChange struct {
	v1alpha1.ChildChange
	LosesData bool `json:"losesData,omitempty"`
}

// noField is how Kubernetes prints a missing path. Beside errors of fields, it only says that rules were not checked.
const noField = "<nil>"

func errorsByField(rejection error) (out []fieldError) {
	whole := fieldError{Message: rejection.Error()}
	if status, is := errors.AsType[*apierrors.StatusError](rejection); is && status.ErrStatus.Details != nil {
		details := status.ErrStatus.Details
		for _, cause := range details.Causes {
			if cause.Field == noField {
				continue
			}
			out = append(out, fieldError{Field: cause.Field, Message: cause.Message, Required: cause.Type == metav1.CauseTypeFieldValueRequired})
		}
		switch {
		case apierrors.IsAlreadyExists(rejection):
			whole.Field = "metadata.name"
		case details.Group == "" && details.Kind == "namespaces":
			whole.Field = "metadata.namespace"
		}
	}
	if slices.ContainsFunc(out, func(each fieldError) bool { return each.Field != "" }) {
		return out
	}
	return []fieldError{whole}
}

// readChanges reads the answer to a dry run. before is nil for an order.
func (o *outcome) readChanges(before, after *unstructured.Unstructured) (err error) {
	o.asked = consent.Asked(after)
	o.Losses = o.asked // it differs if other data has come under the same name
	var rows []v1alpha1.ComposedResource
	if before != nil {
		o.Fields = engine.Diff(before, after)
		if rows, err = graph.Rows(before); err != nil {
			return err
		}
	}
	content, found, _ := unstructured.NestedMap(after.Object, "status", "composition", v1alpha1.FieldChanges)
	if !found {
		o.Warnings = append(o.Warnings, "This server does not say which children would be created or deleted.")
		return nil
	}
	var changes v1alpha1.Changes
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(content, &changes); err != nil {
		return err
	}
	o.Unchanged = changes.Unchanged
	for _, child := range changes.Children {
		isLost := child.Action == v1alpha1.ActionDelete || child.Action == v1alpha1.ActionReplace
		if isLost {
			o.Losses += fmt.Sprintln(child.Action, child.ID, child.Namespace, child.Name)
		}
		isAsked := slices.ContainsFunc(consent.Split(o.asked), func(value string) bool { return consent.Word(value) == child.ID })
		losesParts := isAsked && child.Action == v1alpha1.ActionUpdate && child.Message != "" // a nested instance, or a release
		o.Children = append(o.Children, childChange{ChildChange: child, LosesData: losesParts || (isLost && mayHoldData(rows, child.ID))})
	}
	return nil
}

// mayHoldData goes by the resource's id, since changes outside of the workspace have no names.
func mayHoldData(rows []v1alpha1.ComposedResource, id string) bool {
	return slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.ID == id && row.HoldsData != v1alpha1.DataNone })
}
