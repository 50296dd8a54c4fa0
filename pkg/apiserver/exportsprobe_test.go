package apiserver_test

import (
	"net/http"
	"testing"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestProbeOfExportsFailsUntilBlueprintsAreLoaded(t *testing.T) {
	b := startUnsynced(t)
	caller := b.client(t, pki.Client, monitor)
	if got := b.get(t, caller, "/readyz/exports"); got.code != http.StatusInternalServerError {
		t.Errorf("while blueprints are being loaded: %d", got.code)
	}
	b.catalog.MarkSynced()
	if got := b.get(t, caller, "/readyz/exports"); got.code != http.StatusOK {
		t.Errorf("once they are loaded: %d", got.code)
	}
}
