package kcp

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kcp-dev/sdk/apis/core"
	kcpclientset "github.com/kcp-dev/sdk/client/clientset/versioned"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/plane"
)

// Config says how krop and kcp reach each other.
type Config struct {
	// REST is krop's user in kcp. A /clusters/... path in its host is cut off.
	REST *rest.Config
	// ExternalURL is where kcp's shards reach krop. Empty means where krop bootstrap has said.
	ExternalURL string
	// VirtualWorkspacesURL is where krop reaches kcp's own virtual workspaces. Empty means the host of REST.
	// Of several shards, that counts for the one that has Home. The others are reached where their Shard objects say.
	VirtualWorkspacesURL string
	// Home is the path of krop's own workspace. Empty means DefaultHome.
	Home logicalcluster.Path
}

// DefaultHome is the workspace that krop's own export lives in, unless configured otherwise.
var DefaultHome = logicalcluster.NewPath("root:krop")

// Client acts in kcp as krop's user. It is safe for concurrent use, also by several replicas.
type Client struct {
	config *rest.Config // host without path
	// virtual is the address of the virtual workspaces, and external that of krop for shards. Neither ends in a slash.
	virtual, external string
	home              logicalcluster.Path
	shards            *shardDirectory
	locations         *locations
	operations        operationKinds // may be nil
	keeper            *keeper        // nil in commands
	lastVersion       atomic.Pointer[version]
	// user is the name of krop's user; nil until kcp has said it.
	user atomic.Pointer[string]
}

// New makes a Client. It does not connect.
func New(config Config) (*Client, error) {
	user, err := plane.KcpUser(config.REST)
	if err != nil {
		return nil, fmt.Errorf("kcp's address: %w", err)
	}
	virtual := cmp.Or(config.VirtualWorkspacesURL, user.Host)
	if err := checkURL(virtual); err != nil {
		return nil, fmt.Errorf("the virtual workspaces' address: %w", err)
	}
	if err := checkURL(config.ExternalURL); config.ExternalURL != "" && err != nil {
		return nil, fmt.Errorf("krop's address for shards: %w", err)
	}
	client := &Client{config: user, virtual: strings.TrimRight(virtual, "/"), external: strings.TrimRight(config.ExternalURL, "/"), home: config.Home}
	client.shards, client.locations = &shardDirectory{down: sets.New[string]()}, newLocations()
	if client.home.Empty() {
		client.home = DefaultHome
	}
	return client, nil
}

func checkURL(address string) error {
	parsed, err := url.Parse(address)
	if err == nil && (parsed.Scheme == "" || parsed.Host == "") {
		err = fmt.Errorf("%q is not a URL with scheme and host", address)
	}
	return err
}

// workspace is a pair of clients for one workspace.
type workspace struct {
	cluster logicalcluster.Path
	kcp     kcpclientset.Interface
	dynamic dynamic.Interface
	// lastVersion is that of the Client.
	lastVersion *atomic.Pointer[version]
}

func (c *Client) workspace(path logicalcluster.Path) (*workspace, error) {
	return c.at(path, c.config.Host+path.RequestPath())
}

// at makes clients for any address that serves a workspace's paths.
func (c *Client) at(path logicalcluster.Path, address string) (*workspace, error) {
	config := rest.CopyConfig(c.config)
	config.Host = address
	if cluster, ok := path.Name(); ok && cluster != core.RootCluster { // root has the Shard objects, which may correct an address
		config.Wrap(func(next http.RoundTripper) http.RoundTripper { return failFast{next, c, cluster} })
	}
	typed, err := kcpclientset.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", path, err)
	}
	untyped, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", path, err)
	}
	return &workspace{cluster: path, kcp: typed, dynamic: untyped, lastVersion: &c.lastVersion}, nil
}
