package watchcache

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/utils/ptr"
)

const (
	// unpagedBytes is the size up to which a kind is read from etcd in one call.
	unpagedBytes = 8 << 20
	// pageObjects of the largest size take 96 MiB, in etcd, on the wire and in its client.
	pageObjects = 64
	// maxPages lets pages grow for very many objects: etcd counts all remaining keys for each page.
	maxPages = 1000
	// maxEarlyLists are the load itself, and one other list.
	maxEarlyLists = 2
)

// ListUncached lists from etcd itself. It reads a large kind page by page, all at one revision.
func (c *Cache) ListUncached(ctx context.Context, key string, opts storage.ListOptions, list runtime.Object) error {
	if !opts.Recursive {
		return c.raw.GetList(ctx, key, opts, list)
	}
	bytes, isKnown := c.current.peak()
	if err := admit(ctx, ListSize{Total: bytes, FromEtcd: true}); err != nil {
		return err
	}
	if isKnown && bytes <= unpagedBytes {
		return c.raw.GetList(ctx, key, opts, list)
	}
	if !isKnown {
		if err := c.earlyLists.Acquire(ctx, 1); err != nil {
			return err
		}
		defer c.earlyLists.Release(1)
	}
	found, err := c.readPages(ctx, key, opts)
	if err != nil {
		return err
	}
	var lastKey string
	if found.hasMore {
		if lastKey, err = c.config.KeyFunc(found.objects[len(found.objects)-1]); err != nil {
			return err
		}
	}
	token, remaining, err := storage.PrepareContinueToken(lastKey, strings.TrimSuffix(key, "/")+"/", int64(found.revision), found.keys, found.hasMore, opts)
	if err != nil {
		return err
	}
	if err := meta.SetList(list, found.objects); err != nil {
		return err
	}
	return c.config.Versioner.UpdateList(list, found.revision, token, remaining)
}

// pages collects the objects that match.
type pages struct {
	objects  []runtime.Object
	revision uint64
	keys     int64 // from the first page on, whether or not they match
	hasMore  bool  // the limit was reached before the last key
}

func (c *Cache) readPages(ctx context.Context, key string, opts storage.ListOptions) (*pages, error) {
	found, wanted := &pages{}, opts.Predicate
	opts.Predicate = storage.Everything // with a selector, the storage would enlarge the pages
	opts.Predicate.Continue = wanted.Continue
	for {
		opts.Predicate.Limit = max(pageObjects, found.keys/maxPages)
		isAtLeast := opts.ResourceVersion != "" && opts.ResourceVersionMatch == "" && wanted.Limit == 0 && wanted.Continue == ""
		if isAtLeast { // a limit would make the version exact
			opts.ResourceVersionMatch = metav1.ResourceVersionMatchNotOlderThan
		}
		page := c.config.NewListFunc()
		if err := c.raw.GetList(ctx, key, opts, page); err != nil {
			return nil, err
		}
		next, err := found.add(page, wanted)
		if err != nil || next == "" {
			return found, err
		}
		opts.ResourceVersion, opts.ResourceVersionMatch, opts.Predicate.Continue = "", "", next
	}
}

// add returns the token of the next page, if that is needed.
func (p *pages) add(page runtime.Object, wanted storage.SelectionPredicate) (next string, err error) {
	metadata, err := meta.ListAccessor(page)
	if err != nil {
		return "", err
	}
	objects, err := meta.ExtractListWithAlloc(page)
	if err != nil {
		return "", err
	}
	p.revision, err = storage.APIObjectVersioner{}.ParseResourceVersion(metadata.GetResourceVersion())
	if err != nil {
		return "", err
	}
	p.keys = max(p.keys, int64(len(objects))+ptr.Deref(metadata.GetRemainingItemCount(), 0))
	for i, object := range objects {
		matches, err := wanted.Matches(object)
		if err != nil {
			return "", err
		}
		if !matches {
			continue
		}
		p.objects = append(p.objects, object)
		if int64(len(p.objects)) == wanted.Limit {
			p.hasMore = i < len(objects)-1 || metadata.GetContinue() != ""
			return "", nil
		}
	}
	return metadata.GetContinue(), nil
}
