package wire

import (
	"strings"
	"testing"
)

func TestASecretIsFoundInItsAddressAndHiddenInText(t *testing.T) {
	const plain = "https://krop/services/krop/provider1/secret"
	secret := NewSecret("2027")
	address := secret.After(plain) + "/shards/secret"
	if SecretIn(address) != secret || SecretIn(plain+"/shards/root") != NoSecret || NoSecret.After(plain) != plain {
		t.Errorf("%s has the secret %q", address, SecretIn(address))
	}
	if !secret.IsFor("2027") || secret.IsFor("") || NoSecret.IsFor("") || secret == NewSecret("2027") {
		t.Errorf("%q is for other renewals, or not random", secret)
	}
	text := `Get "` + address + `": EOF`
	if hidden := HideSecrets(text); strings.Contains(hidden, string(secret[8:16])) || len(hidden) != len(text) || !strings.Contains(hidden, plain) {
		t.Errorf("got %s", hidden)
	}
}
