package cli

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var errRunDeleted = errors.New("it was deleted")

// followRun prints a run and its parts until it has finished. It returns an Exit if the run has not succeeded.
func followRun(ctx context.Context, runs dynamic.ResourceInterface, operation *v1alpha1.Operation, printer *runPrinter) error {
	run, err := awaitRun(ctx, runs, operation, printer)
	if err == nil && run.Status.Instances != nil {
		err = printRunParts(ctx, runs, printer)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("stopped waiting for the run, which goes on: kubectl get operationrun %s", printer.name)
	case err != nil:
		return fmt.Errorf("the result of operationrun/%s is unknown: %w", printer.name, err)
	}
	printer.print(run)
	if run.Status.State != v1alpha1.RunSucceeded {
		return &Exit{Code: exitUnsuccessful}
	}
	return nil
}

// awaitRun prints the progress, and returns the finished run.
func awaitRun(ctx context.Context, runs dynamic.ResourceInterface, operation *v1alpha1.Operation, printer *runPrinter) (*v1alpha1.OperationRun, error) {
	// An informer repeats a forbidden list forever.
	if _, err := runs.List(ctx, metav1.ListOptions{FieldSelector: metav1.ObjectNameField + "=" + printer.name}); err != nil {
		return nil, err
	}
	selector := v1alpha1.LabelOperation + "=" + operation.Label()
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
			return runs.List(ctx, metav1.ListOptions{LabelSelector: selector}) // not from a cache, which may lack the run
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			options.LabelSelector = selector
			return runs.Watch(ctx, options)
		},
	}
	exists := func(store cache.Store) (bool, error) {
		if _, found, err := store.GetByKey(printer.name); err != nil || found {
			return false, err
		}
		return false, errRunDeleted
	}
	var run *v1alpha1.OperationRun
	_, err := watchtools.UntilWithSync(ctx, source, &unstructured.Unstructured{}, exists, func(event watch.Event) (done bool, err error) {
		if run, err = asOperationRun(event.Object); err != nil {
			return false, err
		}
		switch isOwn := run.Name == printer.name; {
		case isOwn && run.Status.State.IsFinished():
			return true, nil
		case isOwn && event.Type == watch.Deleted:
			return false, errRunDeleted
		case isOwn || run.Spec.Parent == printer.name:
			printer.print(run)
		}
		return false, nil
	})
	return run, err
}

// printRunParts prints what a watch has missed: one that begins late shows a run and its parts in any order.
func printRunParts(ctx context.Context, runs dynamic.ResourceInterface, printer *runPrinter) error {
	parts, err := runs.List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelParentRun + "=" + printer.name})
	if err != nil {
		return err
	}
	return parts.EachListItem(func(object runtime.Object) error {
		part, err := asOperationRun(object)
		if err == nil {
			printer.print(part)
		}
		return err
	})
}

func asOperationRun(object runtime.Object) (*v1alpha1.OperationRun, error) {
	content, is := object.(*unstructured.Unstructured)
	if !is {
		return nil, fmt.Errorf("the server has sent a %T", object)
	}
	return v1alpha1.Decode[v1alpha1.OperationRun](content)
}
