package testbed

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/testbed/process"
)

// preparedData is what a prepared folder has: a kcp that has set itself up, with the three usual workspaces and nothing of krop.
// kcp needs most of its start for that.
var preparedData = []string{"pki", "kcp", "kcp-etcd"}

// startsPrepared says whether a test bed starts from a prepared folder. The demo, playgrounds and benchmarks don't.
func (o Options) startsPrepared() bool {
	return testing.Testing() && o.Dir == "" && o.BasePort == 0 && o.Topology == TwoProcesses
}

// copyPrepared fills the test bed's folder, and first prepares one if there is none. kcp stores its own address, so each range of
// ports has a folder. This test bed has reserved its ports, and so is the only one that uses that folder now.
func (b *Bed) copyPrepared(ctx context.Context) error {
	prepared, err := b.preparedFolder()
	if err != nil {
		return err
	}
	if !exists(string(prepared)) {
		if err := b.prepare(ctx, prepared); err != nil {
			return fmt.Errorf("prepare %s: %w", prepared, err)
		}
	}
	for _, name := range preparedData {
		if err := os.CopyFS(b.layout.data(name), os.DirFS(prepared.data(name))); err != nil {
			return fmt.Errorf("copy %s: %w", prepared, err)
		}
	}
	return nil
}

// preparedFolder is beside kcp's binary, which all checkouts of a machine share. Its name changes with the sources that set kcp up.
func (b *Bed) preparedFolder() (layout, error) {
	checkout, err := process.Checkout()
	if err != nil {
		return "", err
	}
	kcp, err := filepath.EvalSymlinks(b.options.binary(kcpBinary))
	if err != nil {
		return "", err
	}
	hash, sources := sha256.New(), os.DirFS(filepath.Join(checkout, "test", "testbed"))
	err = fs.WalkDir(sources, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := fs.ReadFile(sources, name)
		hash.Write(content)
		return err
	})
	return layout(filepath.Join(filepath.Dir(kcp), ".prepared", fmt.Sprint(b.ports.kcp), fmt.Sprintf("%.8x", hash.Sum(nil)))), err
}

// prepare replaces what was prepared for these ports. It renames the folder last, so that an interrupted start leaves nothing that looks done.
func (b *Bed) prepare(ctx context.Context, prepared layout) error {
	ofPorts := filepath.Dir(string(prepared))
	if err := os.RemoveAll(ofPorts); err != nil {
		return err
	}
	options := Options{Dir: filepath.Join(ofPorts, "unfinished"), Checkout: b.options.Checkout, BasePort: b.ports.kcp, WithoutHost: true, WithoutKrop: true}
	first, err := Start(ctx, options)
	if err != nil {
		return err
	}
	if err := first.Stop(); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(first.layout.logs()), os.Rename(options.Dir, string(prepared)))
}
