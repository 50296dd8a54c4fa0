package kcp

import (
	"context"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ensureRoutedExport writes the export and its slice. existing is nil for a new export.
func (p *publication) ensureRoutedExport(ctx context.Context, existing *apisv1alpha2.APIExport, schemas []string) (*apisv1alpha2.APIExport, error) {
	if p.stored {
		return p.ensureExport(ctx, existing, schemas)
	}
	route, err := p.prepareRoute(ctx, existing)
	isKept := apierrors.IsForbidden(err) && route.isChangeOver()
	switch {
	case isKept: // until the workspace is prepared again; krop check names it
		p.slices = route.before
		return p.ensureExport(ctx, existing, schemas)
	case err != nil:
		return nil, err
	case p.dryRun != nil:
		p.slices = route.slice.kind
		return p.ensureExport(ctx, existing, schemas)
	}
	p.slices = route.slice.kind
	return route.switchTo(ctx, func(ctx context.Context) (*apisv1alpha2.APIExport, error) {
		return p.ensureExport(ctx, existing, schemas)
	})
}

// route is the slice that an export is to refer to.
type route struct {
	slice   *endpointSlice
	address string // of the export, without its secret
	// before is the kind that the export refers to now. It is empty for a new export.
	before sliceKind
	// renewal is the export's v1alpha1.AnnotationRenewAddress.
	renewal string
}

func routeOf(slice *endpointSlice, existing *apisv1alpha2.APIExport) *route {
	r := &route{slice: slice, before: sliceKindOf(existing)}
	if existing != nil {
		r.renewal = existing.Annotations[v1alpha1.AnnotationRenewAddress]
	}
	return r
}

func (r *route) isChangeOver() bool { return r.before != sliceKind{} && r.before != r.slice.kind }

// prepareRoute does what is possible before the export refers to its slice. It returns the route with an error too.
func (w *exportWriter) prepareRoute(ctx context.Context, existing *apisv1alpha2.APIExport) (r *route, err error) {
	r = routeOf(w.slice(w.on.slices), existing)
	if r.address, err = w.client.serviceURL(ctx, w.export); err != nil {
		return r, err
	}
	if w.isHome() {
		if err := w.storeAddress(ctx, r.address); err != nil {
			return r, err
		}
	}
	if err := r.slice.prepare(ctx, r.before); err != nil || r.slice.kind != apiExportSlices {
		return r, err
	}
	return r, w.guardRoutes(ctx, r.before != apiExportSlices)
}

// switchTo makes the export refer to the slice, and fills that. Requests fail while an export that changes over waits for its new slice,
// so that is filled first where kcp allows it. The old slices go last.
func (r *route) switchTo(ctx context.Context, writeExport func(context.Context) (*apisv1alpha2.APIExport, error)) (*apisv1alpha2.APIExport, error) {
	if r.isChangeOver() { // it must not end halfway
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 2*slicePatience)
		defer cancel()
	}
	if r.isChangeOver() && r.slice.kind == apiExportSlices { // for this kind, kcp only needs the export to exist
		if err := r.fill(ctx); err != nil {
			return nil, err
		}
	}
	export, err := writeExport(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.fill(ctx); err != nil {
		return nil, err
	}
	// A change-over that was interrupted shows as an existing export whose slice had to be filled.
	mayHaveOldSlices := r.isChangeOver() || (r.before != sliceKind{} && r.slice.wasFilled)
	if !mayHaveOldSlices {
		return export, nil
	}
	return export, r.slice.deleteSlicesExcept(ctx, r.slice.kind)
}
