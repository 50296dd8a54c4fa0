package informer

import "context"

type outageKey struct{}

// OnOutage has the watches under the returned context call notify whenever they can't list, or lose their server. They keep trying, and
// their released signatures have no other way to say so. notify must not block.
func OnOutage(ctx context.Context, notify func()) context.Context {
	return context.WithValue(ctx, outageKey{}, notify)
}

// ReportOutage calls the function of OnOutage, if the context has one.
func ReportOutage(ctx context.Context) {
	if notify, has := ctx.Value(outageKey{}).(func()); has {
		notify()
	}
}
