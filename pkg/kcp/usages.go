package kcp

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// TrackUsages begins to follow the export of the kind Usage, which is in krop's own workspace. exists is false if it isn't there: the
// workspace was set up by an earlier release of krop. If that can't be found out, the export is followed all the same, so that Usages
// fails rather than finds none. Call it again then.
func (b *Bindings) TrackUsages(ctx context.Context, home logicalcluster.Name) (exists bool, err error) {
	w, err := b.client.workspace(home.Path())
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	_, err = w.kcp.ApisV1alpha2().APIExports().Get(ctx, UsageExport, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		b.Untrack(usagesOf(home))
		return false, nil
	}
	if err != nil {
		return false, errors.Join(fmt.Errorf("krop's own export %s: %w", UsageExport, err), b.Track(usagesOf(home)))
	}
	return true, b.Track(usagesOf(home))
}

func usagesOf(home logicalcluster.Name) v1alpha1.ExportKey {
	return v1alpha1.ExportKey{Cluster: home, Name: UsageExport}
}

// usagesPerRead bounds what is in memory at a time. A workspace may have any number of usages, of up to a megabyte each.
const usagesPerRead = 100

// usagesTimeout bounds all pages. Nothing can stand in for this read, so a busy kcp gets more time than for a confirmation.
const usagesTimeout = 10 * time.Second

// EachUsage reads all Usages of a workspace in the same way. If it fails, it may have left some out.
func (b *UsageReader) EachUsage(ctx context.Context, home, cluster logicalcluster.Name, visit func(v1alpha1.Usage)) error {
	export := usagesOf(home)
	if bound, err := b.hasBound(ctx, export, cluster); !bound || err != nil {
		return err
	}
	w, err := b.client.consumer(ctx, export, cluster)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, usagesTimeout)
	defer cancel()
	for options := (metav1.ListOptions{Limit: usagesPerRead}); ; {
		list, err := w.dynamic.Resource(v1alpha1.GroupVersion.WithResource("usages")).List(ctx, options)
		if err != nil {
			return fmt.Errorf("reading usages: %w", err)
		}
		for i := range list.Items {
			var usage v1alpha1.Usage
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(list.Items[i].Object, &usage); err != nil {
				return fmt.Errorf("usage %s: %w", list.Items[i].GetName(), err)
			}
			visit(usage)
		}
		if options.Continue = list.GetContinue(); options.Continue == "" {
			return nil
		}
	}
}
