package testbed

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"go.opendefense.cloud/krop/test/testbed/process"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

// FunctionProgram is a composition function: a binary in bin/, or an absolute path. It has to know the flags --network, --address and
// --insecure, as functions from Crossplane's template for Go do.
type FunctionProgram string

// The public functions that make function-binaries builds.
const (
	GoTemplating      FunctionProgram = "function-go-templating"
	PatchAndTransform FunctionProgram = "function-patch-and-transform"
)

// FunctionOptions say which function to start, and how.
type FunctionOptions struct {
	// Program is the function.
	Program FunctionProgram
	// Name of the process in messages, and of its log. If empty, that of the program.
	Name string
	// Port on the loopback interface. If zero, a free one is taken.
	Port int
	// CertsDir has tls.crt, tls.key and ca.crt for mTLS, which each start reads. If empty, the function serves plaintext.
	CertsDir string
	// CountCalls has a public function log each call for Function.Calls, with all that it was sent. That slows it down.
	CountCalls bool
	// Flags are added to those of the program.
	Flags []string
}

// Function is a composition function that runs. Its address stays when it is killed and started again. Meanwhile connections are
// closed at once.
//
// function-sdk-go serves metrics at port 8080 of all interfaces, and the public functions have no flag against it. So the process has no
// network: it listens at a Unix socket, behind a proxy on the loopback interface.
type Function struct {
	*Server

	proxy *proxy.Proxy
	// dir has the socket. It is a temporary folder, since the path of a socket has to be short.
	dir string
}

// StartFunction starts a function without a test bed, and returns when it serves. The caller closes it.
func StartFunction(ctx context.Context, options FunctionOptions) (*Function, error) {
	checkout, err := process.Checkout()
	if err != nil {
		return nil, err
	}
	return startFunction(ctx, options, checkout, "")
}

// StartFunction starts a function that logs into the test bed's folder. Bed.Stop closes it.
func (b *Bed) StartFunction(ctx context.Context, options FunctionOptions) (*Function, error) {
	b.say("starting %s", options.name())
	f, err := startFunction(ctx, options, b.options.Checkout, b.layout.logs())
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.servers, b.closers = append(b.servers, f.Server), append(b.closers, f)
	return f, nil
}

func startFunction(ctx context.Context, options FunctionOptions, checkout, logs string) (*Function, error) {
	program, err := functionFile(checkout, string(options.Program))
	if err != nil {
		return nil, err
	}
	f := &Function{}
	if f.dir, err = os.MkdirTemp("", "krop-function-"); err != nil {
		return nil, fmt.Errorf("make a folder for %s: %w", options.name(), err)
	}
	if f.proxy, err = proxy.Listen(loopback(options.Port), f.socket()); err != nil {
		return nil, errors.Join(err, os.RemoveAll(f.dir))
	}
	f.Server = &Server{
		address: loopback(f.proxy.Port()), stateless: true, prepare: f.removeSocket, ready: f.listens,
		spec: process.Spec{
			Name: options.name(), Path: program, Args: options.args(f.socket()), Env: []string{"TLS_SERVER_CERTS_DIR=" + options.CertsDir},
			LogFile: filepath.Join(cmp.Or(logs, f.dir), options.name()+".log"), WithoutNetwork: true,
		},
	}
	if err := f.Start(ctx); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (o FunctionOptions) name() string { return cmp.Or(o.Name, filepath.Base(string(o.Program))) }

func (o FunctionOptions) args(socket string) []string {
	args := []string{"--network=unix", "--address=" + socket}
	if o.CertsDir == "" {
		args = append(args, "--insecure")
	}
	if o.CountCalls {
		args = append(args, logCalls)
	}
	return append(args, o.Flags...)
}

func (f *Function) socket() string { return filepath.Join(f.dir, "socket") }

// removeSocket removes what a killed run has left, at which the next one could not listen.
func (f *Function) removeSocket() error {
	if err := os.Remove(f.socket()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f *Function) listens(ctx context.Context) error {
	connection, err := new(net.Dialer).DialContext(ctx, "unix", f.socket())
	if err != nil {
		return err
	}
	return connection.Close()
}

// Close ends the function for good, and frees its port.
func (f *Function) Close() error {
	f.Kill()
	err := f.proxy.Close()
	if errors.Is(err, net.ErrClosed) { // by an earlier call
		err = nil
	}
	return errors.Join(err, os.RemoveAll(f.dir))
}

// logCalls is the flag with which the public functions log "Running Function".
const logCalls = "--debug"

// CountingCalls is FunctionOptions.CountCalls for one run.
func CountingCalls() StartOption { return WithFlags(logCalls) }

// Calls is the number of calls that the runs which count them have got.
func (f *Function) Calls() (int, error) {
	log, err := os.ReadFile(f.LogFile())
	return bytes.Count(log, []byte("Running Function")), err
}

// Manifest is a Function of this name that leads here, if the function serves plaintext.
func (f *Function) Manifest(name string) string {
	return fmt.Sprintf("apiVersion: krop.opendefense.cloud/v1alpha1\nkind: Function\nmetadata: {name: %s}\nspec: {address: %q, plaintext: true}\n",
		name, f.Address())
}

// FunctionModule is the folder with the Go module of a public function. Its examples are in example/.
func FunctionModule(program FunctionProgram) (string, error) {
	checkout, err := process.Checkout()
	if err != nil {
		return "", err
	}
	link, err := functionFile(checkout, string(program)+".module")
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(link) // walks don't follow links
}

func functionFile(checkout, name string) (string, error) {
	if filepath.IsAbs(name) {
		return name, nil
	}
	file := Options{Checkout: checkout}.binary(name)
	if _, err := os.Stat(file); err != nil {
		return "", fmt.Errorf("%w: make function-binaries puts it there", err)
	}
	return file, nil
}
