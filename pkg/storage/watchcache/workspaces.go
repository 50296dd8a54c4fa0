package watchcache

import (
	"strings"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
)

// Kubernetes' cache wakes all watchers of a namespace's name, in any workspace. With an index, it only wakes those of the object's.

const (
	// workspaceField is no valid name of a field.
	workspaceField = "\x00workspace"
	// backlog is how many events a watcher of one workspace may be behind. The cache gives an indexed watcher two buffers of ten events, and
	// any other two of up to a hundred.
	backlog = 200
)

// workspaceOf is the first segment of a key below the kind's prefix; empty for a watch of all workspaces.
func (c *Cache) workspaceOf(key string) string {
	rest, _ := strings.CutPrefix(key, strings.TrimSuffix(c.config.ResourcePrefix, "/"))
	workspace, _, _ := strings.Cut(strings.TrimPrefix(rest, "/"), "/")
	return workspace
}

func (c *Cache) workspaceOfEntry(object runtime.Object) string {
	if v := object.(*entry).version; v != nil {
		return c.workspaceOf(v.key)
	}
	return ""
}

// inWorkspace makes a watch use the index. It selects nothing: the key of the watch does.
func inWorkspace(opts storage.ListOptions, workspace string) storage.ListOptions {
	if workspace != "" && opts.Predicate.Field != nil {
		opts.Predicate.Field, opts.Predicate.IndexFields = indexed{opts.Predicate.Field, workspace}, []string{workspaceField}
	}
	return opts
}

type indexed struct {
	fields.Selector
	workspace string
}

// RequiresExactMatch implements fields.Selector.
func (s indexed) RequiresExactMatch(field string) (value string, found bool) {
	if field == workspaceField {
		return s.workspace, true
	}
	return s.Selector.RequiresExactMatch(field)
}
