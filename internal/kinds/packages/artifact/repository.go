package artifact

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	// maxManifestBytes is a hundred times that of a package, and holds the index of an image for many platforms.
	maxManifestBytes = 64 << 10
	// pageSize is the most that some registries accept.
	pageSize = 1000
	// maxListBytes holds the most tags at their greatest length.
	maxListBytes = 2 << 20
	// maxPages is enough for the most tags in pages of ten.
	maxPages = 1000
)

var (
	manifestTypes = strings.Join([]string{
		string(types.OCIManifestSchema1), string(types.OCIImageIndex), string(types.DockerManifestSchema2), string(types.DockerManifestList),
	}, ",")
	nextPage   = regexp.MustCompile(`<([^>]+)>\s*;[^,]*rel="?next"?`)
	tagPattern = regexp.MustCompile(`^\w[\w.-]{0,127}$`)
)

// repository reads with the library's authentication, but not with its Puller. That reads manifests of 100 MiB and tag lists of any
// size, and fails on the second page of tags if a registry on a private address has TLS.
type repository struct {
	name.Repository
	client *Client
	login  func() (session, error)
}

// repository logs in with this context, at the first request.
func (c *Client) repository(ctx context.Context, text string) (*repository, error) {
	var options []name.Option
	if c.options.PlainHTTP {
		options = append(options, name.Insecure)
	}
	parsed, err := parseRepository(text, options...)
	if err != nil {
		return nil, err
	}
	return &repository{Repository: parsed, client: c, login: sync.OnceValues(func() (session, error) { return c.login(ctx, parsed) })}, nil
}

func (r *repository) url(path string) *url.URL {
	return &url.URL{Scheme: "https", Host: r.RegistryStr(), Path: "/v2/" + r.RepositoryStr() + "/" + path}
}

func (r *repository) get(ctx context.Context, address *url.URL, limit int64) ([]byte, http.Header, error) {
	select {
	case r.client.slots <- struct{}{}:
		defer func() { <-r.client.slots }()
	case <-ctx.Done():
		return nil, nil, explain(ctx.Err())
	}
	authenticated, err := r.login()
	if err != nil {
		return nil, nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, nil, explain(err)
	}
	request.Header.Set("Accept", manifestTypes+",*/*")
	response, err := (&http.Client{Transport: authenticated, CheckRedirect: dropCredentials}).Do(request)
	if err != nil {
		return nil, nil, authenticated.explain(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, nil, authenticated.explain(transport.CheckError(response))
	}
	content, err := readAtMost(response.Body, limit)
	return content, response.Header, explain(err)
}

// dropCredentials leaves it to the library to add them for the registry. net/http would pass them on to other ports and subdomains.
func dropCredentials(request *http.Request, _ []*http.Request) error {
	request.Header.Del("Authorization")
	return nil
}

// pages calls read with each page of a list.
func (r *repository) pages(ctx context.Context, address *url.URL, read func(page []byte) error) error {
	for left, pages := int64(maxListBytes), 0; pages < maxPages; pages++ {
		page, header, err := r.get(ctx, address, left)
		if err != nil {
			if pages > 0 && errors.Is(err, resolve.ErrNotFound) { // half a list must not pass for none
				return fmt.Errorf("%w: a page of its list is missing", ErrUnavailable)
			}
			return err
		}
		if err := read(page); err != nil {
			return err
		}
		link := nextPage.FindStringSubmatch(strings.Join(header.Values("Link"), ","))
		if link == nil {
			return nil
		}
		next, err := address.Parse(link[1])
		if err != nil {
			return explain(err)
		}
		// Behind a proxy, a registry may not know its own address.
		address, left = &url.URL{Scheme: address.Scheme, Host: address.Host, Path: next.Path, RawQuery: next.RawQuery}, left-int64(len(page))
	}
	return errTooLarge
}

// tags is empty if the repository doesn't exist.
func (r *repository) tags(ctx context.Context) (tags []string, err error) {
	address := r.url("tags/list")
	address.RawQuery = fmt.Sprintf("n=%d", pageSize)
	err = r.pages(ctx, address, func(page []byte) error {
		var list struct {
			Tags []string `json:"tags"`
		}
		if err := json.Unmarshal(page, &list); err != nil {
			return explain(err)
		}
		if tags = append(tags, list.Tags...); len(tags) > budget.PackageTags.Default {
			return budget.Limits{}.More(budget.PackageTags)
		}
		return nil
	})
	if errors.Is(err, resolve.ErrNotFound) {
		return nil, nil
	}
	return tags, err
}

// manifest takes a tag or a digest.
func (r *repository) manifest(ctx context.Context, reference string) ([]byte, error) {
	if !resolve.IsDigest(reference) && !tagPattern.MatchString(reference) {
		return nil, fmt.Errorf("%q is neither a tag nor a SHA-256 digest", quote.Shorten(reference, maxQuoted))
	}
	content, _, err := r.get(ctx, r.url("manifests/"+reference), maxManifestBytes)
	if err == nil && resolve.IsDigest(reference) && hashOf(content).String() != reference {
		return nil, damaged("its manifest doesn't match its digest")
	}
	return content, err
}

// blob reads no more than the described size, which the caller has checked.
func (r *repository) blob(ctx context.Context, described v1.Descriptor) ([]byte, error) {
	content, _, err := r.get(ctx, r.url("blobs/"+described.Digest.String()), described.Size)
	switch {
	case errors.Is(err, resolve.ErrNotFound):
		return nil, damaged("the registry lacks a part of it")
	case errors.Is(err, errTooLarge):
		return nil, damaged("it is larger than its manifest says")
	case err != nil:
		return nil, err
	}
	return content, matches(described, content)
}

// referrers lists the manifests about another. A registry without that API has them in an index under a tag.
func (r *repository) referrers(ctx context.Context, digest string) (found []v1.Descriptor, err error) {
	read := func(page []byte) error {
		index, err := v1.ParseIndexManifest(bytes.NewReader(page))
		if err == nil {
			found = append(found, index.Manifests...)
		}
		return explain(err)
	}
	if err = r.pages(ctx, r.url("referrers/"+digest), read); !errors.Is(err, resolve.ErrNotFound) && !errors.Is(err, errRejected) {
		return found, err
	}
	index, err := r.manifest(ctx, tagOf(digest))
	if errors.Is(err, resolve.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	err = read(index)
	return found, err
}

func tagOf(digest string) string { return strings.Replace(digest, ":", "-", 1) }

// download returns a package with only its header read.
func (r *repository) download(ctx context.Context, reference string) (*Package, error) {
	manifest, err := r.manifest(ctx, reference)
	if err != nil {
		return nil, err
	}
	described, err := layerOf(manifest)
	if err != nil {
		return nil, err
	}
	layer, err := r.blob(ctx, described)
	if err != nil {
		return nil, err
	}
	return open(manifest, layer)
}
