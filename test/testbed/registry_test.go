package testbed_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestRegistryAsksForAPasswordPagesTagsAndSurvivesACrash(t *testing.T) {
	t.Parallel()
	registry, err := testbed.StartRegistry(t.Context(), t.TempDir(), testbed.RegistryOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Close() })
	transport, err := registry.Transport()
	if err != nil {
		t.Fatal(err)
	}
	transport.DisableKeepAlives = true
	send := func(password, method, path, body string, want int) (http.Header, string) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), method, "https://"+registry.Address()+"/v2/paged/"+path, strings.NewReader(body))
		request.SetBasicAuth(testbed.RegistryUser, password)
		request.Header.Set("Content-Type", "application/vnd.oci.image.index.v1+json")
		response, err := transport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		answer, _ := io.ReadAll(response.Body)
		if response.StatusCode != want {
			t.Fatalf("%s %s: %s, want %d: %s", method, path, response.Status, want, answer)
		}
		return response.Header, string(answer)
	}
	const index = `{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": []}`
	for tag := range testbed.TagsPerPage + 1 {
		send(registry.Password, http.MethodPut, fmt.Sprintf("manifests/v%d", tag), index, http.StatusCreated)
	}
	send("wrong", http.MethodGet, "tags/list", "", http.StatusUnauthorized)

	registry.Kill()
	if err := registry.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	header, tags := send(registry.Password, http.MethodGet, "tags/list?n=1000", "", http.StatusOK)
	if strings.Count(tags, `"v`) != testbed.TagsPerPage || header.Get("Link") == "" {
		t.Errorf("the first page is %s with the link %q", tags, header.Get("Link"))
	}
	if stored, err := os.ReadFile(registry.BlobFile(fmt.Sprintf("%x", sha256.Sum256([]byte(index))))); string(stored) != index {
		t.Errorf("the manifest's file has %q: %v", stored, err)
	}
}
