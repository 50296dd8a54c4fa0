package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/storage/encryption"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
)

const (
	// secretKey is of the kind that blueprintStore opens.
	secretKey    = "/provider1/krop.opendefense.cloud/resourcegraphdefinitions/consumer1/one"
	secretObject = `{"apiVersion":"krop.opendefense.cloud/v1alpha1","kind":"ResourceGraphDefinition","metadata":{"name":"one","uid":"confidential"}}`

	identityProvider = "{identity: {}}"
	rotationDone     = "the other keys can be removed"
)

func TestEncryptionLeavesNoPlainTextInBackups(t *testing.T) {
	options := apiserver.Etcd{DataDir: t.TempDir()}
	plain := openedStorage(t, options)
	putKey(t, plain, secretKey, secretObject)
	plain.Close()
	_, awaitLog := openEncrypted(t, options, keyProvider("a", "a"), identityProvider)
	awaitLog(rotationDone)
	if bytes.Contains(kropSucceeds(t, nil, "backup", "-", "--data-dir", options.DataDir), []byte("confidential")) {
		t.Error("the backup has plain text")
	}
}

func TestRotationWaitsForAllReplicasAndFreesTheOldKey(t *testing.T) {
	options, oldKey, newKey := clusterIn(t, t.TempDir()), keyProvider("old", "a"), keyProvider("new", "b")
	raw := openedStorage(t, options)
	putKey(t, raw, secretKey, secretObject)
	first, awaitLog := openEncrypted(t, options, oldKey, newKey, identityProvider)
	awaitLog(rotationDone)
	_, awaitLog = openEncrypted(t, options, newKey, oldKey)
	awaitLog("keep all encryption keys")
	if stored := keyOf(t, raw, secretKey); !strings.HasPrefix(stored, "k8s:enc:aesgcm:v1:old:") {
		t.Errorf("while replicas differ: %q", stored)
	}
	first.Close()
	awaitLog(rotationDone)

	last, _ := openEncrypted(t, options, newKey)
	store := blueprintStore(t, last)
	defer store.Destroy()
	got, err := store.Main.Get(etcd.WithCluster(t.Context(), "consumer1"), "one", &metav1.GetOptions{})
	if err != nil || got.(metav1.Object).GetUID() != "confidential" {
		t.Errorf("with only the new key: %v, %v", got, err)
	}
}

func TestMissingOrWrongKeyIsNoAbsence(t *testing.T) {
	options := clusterIn(t, t.TempDir())
	keyless := openedStorage(t, options)
	putKey(t, keyless, secretKey, secretObject)
	store := blueprintStore(t, keyless)
	defer store.Destroy()
	_, err := server.OpenStorage(t.Context(), withProviders(t, options, keyProvider("a", "a")))
	failsWith(t, err, "written with identity")
	encrypting, _ := openEncrypted(t, options, keyProvider("a", "a"), identityProvider)
	succeeds(t, encrypting.RewriteStale(t.Context()))

	for _, wrong := range []apiserver.Etcd{options, withProviders(t, options, keyProvider("a", "b"), identityProvider), withProviders(t, options, keyProvider("b", "a"))} {
		_, err := server.OpenStorage(t.Context(), wrong)
		failsWith(t, err, `written with aesgcm "a"`)
	}
	ctx := etcd.WithCluster(t.Context(), "consumer1")
	if _, err := store.Main.Get(ctx, "one", &metav1.GetOptions{}); err == nil || apierrors.IsNotFound(err) {
		t.Errorf("a running replica without the key gets: %v", err)
	}
	for _, ctx := range []context.Context{ctx, etcd.WithoutCache(ctx)} {
		if list, err := store.Main.List(ctx, &metainternalversion.ListOptions{}); err == nil {
			t.Errorf("a running replica without the key lists: %v", list)
		}
	}
}

func TestErrorsOfTheEncryptionConfigShowNoKey(t *testing.T) {
	provider := keyProvider("a", "a")
	good := encryptionConfig(provider)
	for _, text := range []string{
		strings.Replace(good, "kind:", "#", 1), strings.Replace(good, "apiVersion:", "#", 1), strings.Replace(good, "secret:", "secrets:", 1),
		strings.Replace(good, "{aesgcm", "{identity: {}, aesgcm", 1), encryptionConfig(keyProvider("a", "aa")),
	} {
		_, err := encryption.Load(t.Context(), configFile(t, text))
		failsWith(t, err, "--encryption-provider-config")
		if strings.Contains(err.Error(), base64.StdEncoding.EncodeToString([]byte("aaaaaa"))) {
			t.Errorf("the key is shown: %v", err)
		}
	}
}

func keyProvider(name, letter string) string {
	return fmt.Sprintf("{aesgcm: {keys: [{name: %s, secret: %q}]}}", name, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte(letter), 32)))
}

func encryptionConfig(providers ...string) string {
	return "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources: [{resources: ['*.*'], providers: [" + strings.Join(providers, ", ") + "]}]"
}

func configFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "config.yaml")
	succeeds(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func withProviders(t *testing.T, options apiserver.Etcd, providers ...string) apiserver.Etcd {
	options.EncryptionConfig = configFile(t, encryptionConfig(providers...))
	return options
}

func openEncrypted(t *testing.T, options apiserver.Etcd, providers ...string) (opened *server.Storage, awaitLog func(string)) {
	t.Helper()
	logger := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
	opened, err := server.OpenStorage(klog.NewContext(t.Context(), logger), withProviders(t, options, providers...))
	succeeds(t, err)
	t.Cleanup(opened.Close)
	return opened, func(text string) {
		t.Helper()
		poll.Within(time.Minute).Contains(t, text, func() string { return logger.GetSink().(ktesting.Underlier).GetBuffer().String() })
	}
}
