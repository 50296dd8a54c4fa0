package testbed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/test/poll"
)

// yamlBuffer is how much is read to tell YAML from JSON.
const yamlBuffer = 4096

// untilKnown is how often to try: kcp answers 503 for some kinds when a workspace has just become ready, and 403 until a right
// that was just granted is known.
var untilKnown = wait.Backoff{Duration: tenantPoll, Steps: int(tenantTimeout / tenantPoll)}

// Apply applies manifests of cluster-scoped objects in a user's workspace. kubectl, which takes many times as long, is for
// what a test is about.
func (b *Bed) Apply(ctx context.Context, user User, manifests string) error {
	client, err := b.client(user, user.Workspace())
	if err != nil {
		return err
	}
	return apply(ctx, client, strings.NewReader(manifests))
}

func apply(ctx context.Context, client dynamic.Interface, manifests io.Reader) error {
	decoder := yaml.NewYAMLOrJSONDecoder(manifests, yamlBuffer)
	for {
		object := &unstructured.Unstructured{}
		if err := decoder.Decode(object); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read manifests: %w", err)
		}
		resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
		err := retry.OnError(untilKnown, notKnownYet, func() error {
			options := metav1.ApplyOptions{FieldManager: "testbed", Force: true}
			_, err := client.Resource(resource).Apply(ctx, object.GetName(), object, options)
			return err
		})
		if err != nil {
			return fmt.Errorf("apply %s %s: %w", object.GetKind(), object.GetName(), err)
		}
	}
}

func notKnownYet(err error) bool {
	return apierrors.IsServiceUnavailable(err) || apierrors.IsForbidden(err)
}

// Await waits until a cluster-scoped object in a user's workspace passes a check.
func (b *Bed) Await(ctx context.Context, user User, resource schema.GroupVersionResource, name string, check func(*unstructured.Unstructured) error) error {
	client, err := b.client(user, user.Workspace())
	if err != nil {
		return err
	}
	err = poll.Within(tenantTimeout).Until(ctx, func() error {
		object, err := client.Resource(resource).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		return check(object)
	})
	if err != nil {
		return fmt.Errorf("%s %s of %s: %w", resource.Resource, name, user, err)
	}
	return nil
}

// phaseIs checks the phase in an object's status.
func phaseIs(want string) func(*unstructured.Unstructured) error {
	return func(object *unstructured.Unstructured) error {
		if got, _, _ := unstructured.NestedString(object.Object, "status", "phase"); got != want {
			return fmt.Errorf("its phase is %q, want %s", got, want)
		}
		return nil
	}
}

// ConditionIs says what is wrong unless a condition of an object has a status.
func ConditionIs(object *unstructured.Unstructured, kind, want string) error {
	conditions, _, err := unstructured.NestedSlice(object.Object, "status", "conditions")
	if err != nil {
		return err
	}
	for _, entry := range conditions {
		if c, _ := entry.(map[string]any); c["type"] == kind {
			if c["status"] == want {
				return nil
			}
			return fmt.Errorf("%s of %s is %v (%v: %v), want %s", kind, object.GetName(), c["status"], c["reason"], c["message"], want)
		}
	}
	return fmt.Errorf("%s has no condition %s", object.GetName(), kind)
}

// client is a user's client for a workspace.
func (b *Bed) client(user User, workspace string) (dynamic.Interface, error) {
	config, err := b.Config(user)
	if err != nil {
		return nil, err
	}
	config.Host = b.workspaceURL(workspace)
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client of %s: %w", user, err)
	}
	return client, nil
}
