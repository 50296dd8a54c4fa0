package compose

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// alphabet needs no escaping in URLs, shells and configuration files.
const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

func drawValue(key engine.GeneratedKey) string {
	value, choices := make([]byte, key.Length), big.NewInt(int64(len(alphabet)))
	for i := range value {
		n, _ := rand.Int(rand.Reader, choices) // this reader never returns an error
		value[i] = alphabet[n.Int64()]
	}
	return string(value)
}

// withGenerated is the attempt with the values to write. The write is a create, or has the resourceVersion of live. So if two
// replicas draw, one fails, reads the Secret, and keeps the other's values.
func (w *writer) withGenerated(a attempt, live *unstructured.Unstructured) attempt {
	draw := drawValue
	if w.scope.mode.checksOnly {
		draw = engine.GeneratedKey.Placeholder
	}
	a.child.Object = a.node.WithGenerated(a.child.Object, live, draw)
	return a
}

// withMovedValues is withGenerated for a new child. While the instance moves, the values come from the host that it leaves. If they
// can't be read, the attempt fails: new ones would not fit the restored data.
func (w *writer) withMovedValues(ctx context.Context, a attempt) attempt {
	if w.scope.move == nil || len(a.node.Generated) == 0 || w.scope.mode.checksOnly {
		return w.withGenerated(a, nil)
	}
	i := slices.IndexFunc(w.scope.move.Resources, func(row v1alpha1.ComposedResource) bool { return row.Key() == a.child.Key && row.UID != "" })
	if i < 0 {
		return w.withGenerated(a, nil)
	}
	old, err := w.readFormer(ctx, w.scope.move.Resources[i])
	switch {
	case old != nil:
		return w.withGenerated(a, old)
	case w.scope.move.Resources[i].HoldsData == v1alpha1.DataNone:
		return w.withGenerated(a, nil)
	}
	logger(ctx, w.scope.request).Info("generated values can't be read on the previous host", "host", w.scope.move.From, "child", pass.ChildName(a.child.Key), "err", err)
	a.err = fmt.Errorf("the generated values can't be read on the previous host: %w", plane.ErrNotReachable)
	return a
}

// readFormer returns nil unless the previous host has the row's child.
func (w *writer) readFormer(ctx context.Context, row v1alpha1.ComposedResource) (*unstructured.Unstructured, error) {
	export := w.scope.request.Program.Export
	at, err := w.scope.composer.planes.OnHost(export.Host(w.scope.move.From)).For(ctx, row.Target, export, w.scope.request.Consumer)
	if err != nil {
		return nil, err
	}
	old, err := at.Get(ctx, plane.Object{GVR: row.GVR(), Namespace: row.Namespace, Name: row.Name})
	if err != nil || !w.scope.request.owns(row, old) {
		return nil, err
	}
	return old, nil
}
