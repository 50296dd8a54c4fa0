package testbed

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/bcrypt"

	"go.opendefense.cloud/krop/test/testbed/pki"
	"go.opendefense.cloud/krop/test/testbed/process"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

const (
	// RegistryUser is the one user of a Registry, who may push and pull.
	RegistryUser = "provider"
	// TagsPerPage is the most tags that a Registry returns to a client that asks for pages. A few versions need several.
	TagsPerPage = 3

	registryBinary = "registry"
)

// RegistryOptions say how to start a registry.
type RegistryOptions struct {
	// Name of the process in messages, of its log and of its data. If empty, "registry".
	Name string
	// Port on the loopback interface. If zero, a free one is taken.
	Port int
}

// Registry is CNCF distribution's OCI registry, with TLS and a password. Its address and content stay when it is killed and started
// again. Meanwhile connections are closed at once. Its log has a line for each request.
type Registry struct {
	*Server

	// Proxy listens at the registry's address. Tests can delay, pause and cut its connections.
	Proxy *proxy.Proxy
	// Password of RegistryUser.
	Password string
	// CAFile has the authority of the registry's certificate.
	CAFile string

	// dir has the configuration and the content.
	dir string
	// socketDir is a temporary folder, since the path of a socket has to be short.
	socketDir string
}

// StartRegistry starts a registry without a test bed, and returns when it serves. The folder takes its data. The caller closes it.
func StartRegistry(ctx context.Context, dir string, options RegistryOptions) (*Registry, error) {
	checkout, err := process.Checkout()
	if err != nil {
		return nil, err
	}
	b := &Bed{options: Options{Checkout: checkout}, layout: layout(dir)}
	if b.pki, err = pki.Open(b.layout.data("pki")); err != nil {
		return nil, err
	}
	return b.startRegistry(ctx, options)
}

// StartRegistry starts a registry that keeps its data in the test bed's folder. Bed.Stop closes it.
func (b *Bed) StartRegistry(ctx context.Context, options RegistryOptions) (*Registry, error) {
	b.say("starting %s", options.name())
	r, err := b.startRegistry(ctx, options)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.servers, b.closers = append(b.servers, r.Server), append(b.closers, r)
	return r, nil
}

func (o RegistryOptions) name() string { return cmp.Or(o.Name, registryBinary) }

func (b *Bed) startRegistry(ctx context.Context, options RegistryOptions) (*Registry, error) {
	program := b.options.binary(registryBinary)
	if _, err := os.Stat(program); err != nil {
		return nil, fmt.Errorf("%w: make registry-binary puts it there", err)
	}
	serving, err := b.pki.Server(pki.Serving, registryBinary)
	if err != nil {
		return nil, err
	}
	r := &Registry{dir: b.layout.data(options.name()), CAFile: b.pki.CAFile(pki.Serving)}
	if r.socketDir, err = os.MkdirTemp("", "krop-registry-"); err != nil {
		return nil, fmt.Errorf("make a folder for %s: %w", options.name(), err)
	}
	if r.Proxy, err = proxy.Listen(loopback(options.Port), r.socket()); err != nil {
		return nil, errors.Join(err, os.RemoveAll(r.socketDir))
	}
	r.Server = &Server{
		address: loopback(r.Proxy.Port()), stateless: true, ready: r.serves,
		spec: process.Spec{
			Name: options.name(), Path: program, Args: []string{"serve", "config.yaml"}, Dir: r.dir, LogFile: b.layout.log(options.name()),
			Env: []string{"OTEL_TRACES_EXPORTER=none"}, // it would send traces to localhost:4318
		},
	}
	if err = r.configure(serving); err == nil {
		err = r.Start(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

const registryConfig = `version: 0.1
log: {level: warn}
storage:
  filesystem: {rootdirectory: %q}
  delete: {enabled: true}
auth:
  htpasswd: {realm: testbed, path: htpasswd}
tags: {maxtags: %d}
http:
  net: unix
  addr: %q
  secret: %q
  tls: {certificate: %q, key: %q}
`

// configure writes the files of the registry and of its clients. The password of an earlier start in this folder stays.
func (r *Registry) configure(serving pki.Pair) error {
	password, err := os.ReadFile(filepath.Join(r.dir, "password"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the registry's password: %w", err)
	}
	r.Password = cmp.Or(string(password), rand.Text())
	hash, err := bcrypt.GenerateFromPassword([]byte(r.Password), bcrypt.MinCost) // each request is checked
	if err != nil {
		return fmt.Errorf("hash the registry's password: %w", err)
	}
	err = os.MkdirAll(r.DockerConfigDir(), 0o700)
	for name, content := range map[string]string{
		"password":           r.Password,
		"htpasswd":           RegistryUser + ":" + string(hash) + "\n",
		"docker/config.json": r.DockerConfig(),
		"env":                r.exports(),
		"config.yaml":        fmt.Sprintf(registryConfig, r.storage(), TagsPerPage, r.socket(), rand.Text(), serving.CertFile, serving.KeyFile),
	} {
		err = cmp.Or(err, os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600))
	}
	if err != nil {
		return fmt.Errorf("configure the registry: %w", err)
	}
	return nil
}

func (r *Registry) socket() string  { return filepath.Join(r.socketDir, "socket") }
func (r *Registry) storage() string { return filepath.Join(r.dir, "storage") }

// DockerConfig is a config.json with the credentials, and the value of .dockerconfigjson in a Secret.
func (r *Registry) DockerConfig() string {
	return fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, r.Address(), base64.StdEncoding.EncodeToString([]byte(RegistryUser+":"+r.Password)))
}

// DockerConfigDir is a folder with that config.json.
func (r *Registry) DockerConfigDir() string { return filepath.Join(r.dir, "docker") }

// Env lets a command line log in to the registry and trust it, as NAME=value. Only Linux reads SSL_CERT_FILE.
func (r *Registry) Env() []string {
	return []string{"DOCKER_CONFIG=" + r.DockerConfigDir(), "SSL_CERT_FILE=" + r.CAFile}
}

// EnvFile is a script that exports Env, and the address as REGISTRY.
func (r *Registry) EnvFile() string { return filepath.Join(r.dir, "env") }

func (r *Registry) exports() string {
	var script strings.Builder
	for _, variable := range append(r.Env(), "REGISTRY="+r.Address()) {
		fmt.Fprintf(&script, "export '%s'\n", strings.ReplaceAll(variable, "'", `'\''`))
	}
	return script.String()
}

// BlobFile is where the registry keeps a manifest or layer, by the hexadecimal part of its digest. A test can damage it.
func (r *Registry) BlobFile(sha256 string) string {
	return filepath.Join(r.storage(), "docker", "registry", "v2", "blobs", "sha256", sha256[:2], sha256, "data")
}

// Transport trusts the registry. It has no credentials.
func (r *Registry) Transport() (*http.Transport, error) {
	ca, err := os.ReadFile(r.CAFile)
	if err != nil {
		return nil, fmt.Errorf("read the registry's CA: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}, nil
}

func (r *Registry) serves(ctx context.Context) error {
	transport, err := r.Transport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+r.Address()+"/v2/", nil)
	if err != nil {
		return err
	}
	request.SetBasicAuth(RegistryUser, r.Password)
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", request.URL, response.Status)
	}
	return nil
}

// Close ends the registry for good, and frees its port.
func (r *Registry) Close() error {
	r.Kill()
	err := r.Proxy.Close()
	if errors.Is(err, net.ErrClosed) { // by an earlier call
		err = nil
	}
	return errors.Join(err, os.RemoveAll(r.socketDir))
}
