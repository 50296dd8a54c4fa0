// Package room is what a pass knows of the memory budget, which internal/admission/footprint keeps.
package room

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CauseFull marks the answer to a nested instance whose consumer has no room. Its message is fit for that consumer.
const CauseFull metav1.CauseType = "WorkspaceFull"

// Refusal says why the author's status fields may not grow. Its text has no amounts, so that it stays the same from pass to pass.
type Refusal string

// Error implements error.
func (r Refusal) Error() string { return string(r) }

type askKey struct{}

// Ask returns the context for a write of a status that can do without new values of the author's fields. It may fail with a Refusal.
func Ask(ctx context.Context) context.Context { return context.WithValue(ctx, askKey{}, true) }

// IsAsked says whether a context is from Ask.
func IsAsked(ctx context.Context) bool { return ctx.Value(askKey{}) != nil }
