package plane

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/kube-openapi/pkg/handler3"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	openAPIRoot  = "/openapi/v3"
	schemaPrefix = "#/components/schemas/"
	hashOf       = "hash"
)

// documents keeps resolved schemas under the hash of the document that they come from, so that a
// changed document is another entry, and equal documents of different workspaces are one. Documents are not kept:
// that of the core group alone takes megabytes.
type documents struct {
	limits  budget.Limits
	schemas *schemaCache
	// parsing is the turn of who reads a document: what it takes in memory is there once.
	parsing *budget.FairSemaphore
}

// location is where a plane has the document of a group version.
type location struct {
	path string
	hash string // of the document; empty if the server doesn't say, so that it can't be known to be unchanged
}

// documentKind is a kind in a document.
type documentKind struct {
	location
	gvk schema.GroupVersionKind
	// host has served the document, if a provider has chosen the server. Such a one can claim any hash.
	host v1alpha1.HostKey
}

// hashedSchema is a schema with what identifies its content.
type hashedSchema struct {
	schema *spec.Schema
	hash   string
	fields int // of the schema and of all in it
}

func hashed(resolved *spec.Schema, fields int) (*hashedSchema, error) {
	content, err := json.Marshal(resolved)
	if err != nil {
		return nil, err
	}
	return &hashedSchema{resolved, fmt.Sprintf("%x", sha256.Sum256(content)), fields}, nil
}

const (
	// settlePoll and settlePatience: for some seconds after a CRD was created, kcp answers for all of the
	// workspace's OpenAPI with 500, until its controller has caught up.
	settlePoll     = 200 * time.Millisecond
	settlePatience = 10 * time.Second
)

// readIndex reads where the plane's documents are, by group version. It waits a while for a plane that can't tell yet.
func readIndex(ctx context.Context, client rest.Interface) (map[string]location, error) {
	var data []byte
	var failure error
	_ = wait.PollUntilContextTimeout(ctx, settlePoll, settlePatience, true, func(ctx context.Context) (bool, error) {
		data, failure = client.Get().AbsPath(openAPIRoot).Do(ctx).Raw()
		return !apierrors.IsInternalError(failure), nil
	})
	if failure != nil {
		return nil, failure
	}
	var index handler3.OpenAPIV3Discovery
	if err := json.Unmarshal(data, &index); err != nil {
		return nil, fmt.Errorf("index of OpenAPI documents: %w", err)
	}
	locations := make(map[string]location, len(index.Paths))
	for path, entry := range index.Paths {
		_, query, _ := strings.Cut(entry.ServerRelativeURL, "?")
		values, _ := url.ParseQuery(query) // without a hash, the document isn't cached
		locations[path] = location{path: openAPIRoot + "/" + path, hash: values.Get(hashOf)}
	}
	return locations, nil
}

// read reads and parses a document.
func (d *documents) read(ctx context.Context, client rest.Interface, at location) (*document, error) {
	data, err := d.fetch(ctx, client, at)
	if err != nil {
		return nil, err
	}
	leave, err := d.parsing.Acquire(ctx, "")
	if err != nil {
		return nil, reach(err)
	}
	defer leave()
	return parse(at.path, data)
}

// fetch reads a document, or as much of it as shows that it is too large.
func (d *documents) fetch(ctx context.Context, client rest.Interface, at location) ([]byte, error) {
	request := client.Get().AbsPath(at.path).SetHeader("Accept", runtime.ContentTypeJSON)
	if at.hash != "" {
		request.Param(hashOf, at.hash)
	}
	body, err := request.Stream(ctx)
	if err != nil {
		return nil, reach(err)
	}
	defer func() { _ = body.Close() }()
	data, err := io.ReadAll(io.LimitReader(body, int64(d.limits.Of(budget.DocumentBytes))+1))
	if err != nil {
		return nil, reach(err)
	}
	return data, d.limits.Check(budget.DocumentBytes, len(data))
}

// resolve is that of the document, for one caller at a time.
func (d *documents) resolve(ctx context.Context, doc *document, gvk schema.GroupVersionKind) (*spec.Schema, error) {
	leave, err := d.parsing.Acquire(ctx, "")
	if err != nil {
		return nil, reach(err)
	}
	defer leave()
	return doc.resolve(gvk, d.limits)
}

// groupVersionPath is how both discovery and the index name a group version.
func groupVersionPath(gv schema.GroupVersion) string {
	if gv.Group == "" {
		return "api/" + gv.Version
	}
	return "apis/" + gv.Group + "/" + gv.Version
}

func isSubresource(name string) bool { return strings.Contains(name, "/") }
