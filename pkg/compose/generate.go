package compose

import (
	"crypto/rand"
	"errors"
	"math/big"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
func (w *work) withGenerated(a attempt, live *unstructured.Unstructured) attempt {
	draw := drawValue
	if w.mode.checksOnly {
		draw = engine.GeneratedKey.Placeholder
	}
	a.child.Object = a.node.WithGenerated(a.child.Object, live, draw)
	return a
}

// hideGenerated returns the attempt's error without generated values. API servers and webhooks quote what they reject.
func (w *work) hideGenerated(a attempt) error {
	answer, is := errors.AsType[*apierrors.StatusError](a.err)
	if !is {
		return a.err
	}
	hide := func(message string) string { return w.hideObserved(a.node.HideGenerated(message, a.child.Object)) }
	status := &answer.ErrStatus
	if status.Message = hide(status.Message); status.Details != nil {
		for i, cause := range status.Details.Causes {
			status.Details.Causes[i].Field, status.Details.Causes[i].Message = hide(cause.Field), hide(cause.Message)
		}
	}
	if text := a.err.Error(); hide(text) != text { // a wrapper has copied the message
		return answer
	}
	return a.err
}

func (w *work) hideObserved(message string) string {
	for _, node := range w.request.Program.Nodes {
		if len(node.Generated) == 0 {
			continue
		}
		for key, object := range w.observed {
			if key.GroupResource == node.GVR.GroupResource() {
				message = node.HideGenerated(message, object)
			}
		}
	}
	return w.hideDetails(message)
}
