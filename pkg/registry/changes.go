package registry

import "context"

type changesKey struct{}

// AskingForChanges marks a request that has v1alpha1.ParameterChanges.
func AskingForChanges(ctx context.Context) context.Context {
	return context.WithValue(ctx, changesKey{}, true)
}

// AsksForChanges says whether the request has v1alpha1.ParameterChanges.
func AsksForChanges(ctx context.Context) bool { return ctx.Value(changesKey{}) != nil }

type onlyCheckingKey struct{}

// OnlyChecking marks a dry run of a blueprint that looks at no more instances than the write itself would.
func OnlyChecking(ctx context.Context) context.Context {
	return context.WithValue(ctx, onlyCheckingKey{}, true)
}

// OnlyChecks says whether a dry run is marked by OnlyChecking.
func OnlyChecks(ctx context.Context) bool { return ctx.Value(onlyCheckingKey{}) != nil }
