package apiserver

import (
	"context"
	"errors"
	"net/http"
	"time"

	"golang.org/x/time/rate"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
	"go.opendefense.cloud/krop/pkg/registry"
)

// vouchedKey marks the context of a shard's request that has the export's secret.
type vouchedKey struct{}

func isVouched(ctx context.Context) bool { return ctx.Value(vouchedKey{}) != nil }

// withAddress checks the secret of a shard's request, and ends a watch or a stream when its address is closed. It comes before the limits, so that a
// tenant's slice can't use up another export's share. access answers for an export that is not served.
func withAddress(handler http.Handler, catalog *registry.Catalog, gate *addresses.Gate) http.Handler {
	logging := &rate.Sometimes{Interval: time.Minute}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, found := r.Context(), routeFrom(r.Context())
		if _, isServed := catalog.Lookup(found.export); !isServed || !callerFrom(ctx).isShard() {
			handler.ServeHTTP(w, r)
			return
		}
		open, err := gate.Admit(ctx, found.export, found.secret)
		if errors.Is(err, addresses.ErrClosed) {
			writeStatus(w, r, wrongAddress(found.export))
			return
		}
		if err != nil { // the reason is about the provider's workspace, and anybody may have sent this
			logging.Do(func() {
				klog.FromContext(ctx).Error(err, "the address of an export can't be checked", "export", found.export.String())
			})
			writeStatus(w, r, unavailable("the address of the export can't be checked now"))
			return
		}
		ctx = context.WithValue(ctx, vouchedKey{}, true)
		if info, has := request.RequestInfoFrom(ctx); has && staysOpen(r, info) {
			var end context.CancelFunc
			ctx, end = context.WithCancel(ctx)
			defer end()
			defer context.AfterFunc(open, end)()
		}
		handler.ServeHTTP(w, r.WithContext(ctx))
	})
}

func wrongAddress(export v1alpha1.ExportKey) error {
	denial := forbidden("the endpoint slice that has led here does not have the present address of the APIExport %q", export.Name)
	denial.ErrStatus.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: v1alpha1.CauseTypeWrongAddress, Field: export.Name}}}
	return denial
}
