package plane

import (
	"testing"

	"k8s.io/client-go/util/watchlist"
)

func TestTheDeprecatedListFirstKeepsAReflectorFromStreaming(t *testing.T) {
	if !watchlist.DoesClientNotSupportWatchListSemantics(ListFirst{}) {
		t.Error("client-go would stream the list")
	}
}
