package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestLongEncryptedStorageIsBackedUpCheckedAndRestored(t *testing.T) {
	alone(t)
	const key, identity = "{secretbox: {keys: [{name: one, secret: YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE=}]}}", "{identity: {}}"
	const rewritten = "the other keys can be removed"
	consumer := newConsumer(t, "encrypted")
	consumer.create(bundle("earlier", map[string]any{"text": "confidential"}))
	onlyKey, decrypting := encryptionFlag(t, key), encryptionFlag(t, identity, key)
	t.Cleanup(func() {
		restartUntilLogged(t, rewritten, decrypting)
		restartUntilLogged(t, "starting krop")
	})
	restartUntilLogged(t, rewritten, encryptionFlag(t, key, identity))
	made := consumer.create(bundle("later", map[string]any{"text": "confidential"}))
	saved := onDataDir(t, nil, "backup")
	for _, plain := range []string{"confidential", `"apiVersion"`} {
		if bytes.Contains(saved, []byte(plain)) {
			t.Errorf("the backup has %s in plain text", plain)
		}
	}
	lost := consumer.patch(bundles, "later", `{"metadata":{"labels":{"lost":"true"}}}`)
	_, err := bed.Check(t.Context(), onlyKey, "--wait=1m") // until krop has nothing left to do
	must(t, err)
	bed.Krop.Kill()

	if _, err := bed.Check(t.Context()); !strings.Contains(fmt.Sprint(err), `secretbox "one"`) {
		t.Errorf("krop check without the key: %v", err)
	}
	report, err := bed.Check(t.Context(), onlyKey)
	must(t, err)
	if len(report.Differences) > 0 || report.Checked.Instances < 2 {
		t.Errorf("krop check of the stopped directory:\n%s", report)
	}

	onDataDir(t, saved, "restore")
	must(t, bed.Krop.Start(t.Context(), testbed.WithFlags(onlyKey)))
	if got := consumer.get(bundles, "later"); got.GetUID() != made.GetUID() || got.GetLabels()["lost"] != "" {
		t.Errorf("restored: %v", got)
	}
	ctx, cancel := context.WithTimeout(t.Context(), eventTimeout)
	defer cancel()
	watched, err := consumer.in(bundles).Watch(ctx, metav1.ListOptions{ResourceVersion: lost.GetResourceVersion()})
	must(t, err)
	if event := <-watched.ResultChan(); !apierrors.IsResourceExpired(apierrors.FromObject(event.Object)) {
		t.Errorf("an old watch gets %v", event)
	}
}

func TestEmptyStorageWithPublishedAPIsIsLogged(t *testing.T) {
	alone(t)
	theOffers(t)
	t.Cleanup(func() { restartUntilLogged(t, "starting krop") })
	restartUntilLogged(t, "run krop restore", "--etcd-prefix=/mistyped")
}

func encryptionFlag(t *testing.T, providers ...string) string {
	const config = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources: [{resources: ['*.*'], providers: [%s]}]"
	file := filepath.Join(t.TempDir(), "config.yaml")
	must(t, os.WriteFile(file, fmt.Appendf(nil, config, strings.Join(providers, ", ")), 0o600))
	return "--encryption-provider-config=" + file
}

// restartUntilLogged restarts krop with more flags, and waits for a text in the log of that run. It also works in a cleanup.
func restartUntilLogged(t *testing.T, text string, flags ...string) {
	t.Helper()
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(context.Background(), testbed.WithFlags(flags...)))
	eventually(t, "krop logs: "+text, func() error {
		log, err := os.ReadFile(bed.Krop.LogFile())
		must(t, err)
		if run := log[max(0, bytes.LastIndex(log, []byte("starting krop"))):]; !bytes.Contains(run, []byte(text)) {
			return errors.New(string(run))
		}
		return nil
	})
}

// onDataDir runs krop backup or krop restore with standard input and output.
func onDataDir(t *testing.T, input []byte, name string) []byte {
	t.Helper()
	command := exec.CommandContext(t.Context(), filepath.Join(checkout, "bin", "krop"), name, "-", "--data-dir", filepath.Join(bed.Dir(), "data", "krop"))
	command.Stdin, command.Stderr = bytes.NewReader(input), t.Output()
	output, err := command.Output()
	must(t, err)
	return output
}
