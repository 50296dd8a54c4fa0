package pass

import (
	"context"
	"fmt"
	"runtime/debug"

	"golang.org/x/sync/errgroup"
)

// fanOut is how many children of one request are read, checked or written at once. It is half of what a plane
// takes from krop as a whole, so that one large instance leaves room for another.
const fanOut = 32

// InParallel calls do for all items, at most fanOut at once, and returns the results in their order. If one panics, so does the
// caller: a panic in another goroutine would end the process, for all tenants.
func InParallel[T, R any](ctx context.Context, items []T, do func(context.Context, T) R) []R {
	results := make([]R, len(items))
	var group errgroup.Group
	group.SetLimit(fanOut)
	for i, item := range items {
		group.Go(func() (panicked error) {
			defer func() {
				if value := recover(); value != nil {
					panicked = fmt.Errorf("%v\n%s", value, debug.Stack()) // the caller's stack would not say where
				}
			}()
			results[i] = do(ctx, item)
			return nil
		})
	}
	if panicked := group.Wait(); panicked != nil {
		panic(panicked)
	}
	return results
}
