package compose

import (
	"crypto/rand"
	"math/big"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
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
