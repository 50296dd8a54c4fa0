package artifact

import (
	"net/http"
	"testing"
)

func TestADigestGetsNoOtherContent(t *testing.T) {
	t.Parallel()
	s, pinned, other := serve(t), built("shop", "1.0.0"), built("shop", "2.0.0")
	s.push(pinned, other)
	s.on("/manifests/"+pinned.Digest, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(other.Manifest) })
	_, err := s.resolve("shop", pinned.Digest)
	failsWith(t, err, ErrDamaged, "doesn't match its digest")
}
