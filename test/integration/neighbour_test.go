package integration

import (
	"context"
	"fmt"
	"os"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

// neighbour is a consumer whose instances have the names of all other consumers' instances. Whatever tests do to theirs, the
// neighbour's stay as they are.
type neighbour struct {
	// lives makes the workspace for instances of each kind, and returns a client for it.
	lives map[resourceName]func() (dynamic.Interface, error)

	mu   sync.Mutex
	uids map[resourceName]map[string]types.UID // by name
}

var (
	besideBundles  = sync.OnceValues(func() (dynamic.Interface, error) { return moveIn("neighbour", bindBundles) })
	besideAuthored = sync.OnceValues(func() (dynamic.Interface, error) {
		return moveIn("neighbour-authoring", func(ctx context.Context, user testbed.User) error {
			return bindOfferings(ctx, user, samples.Resource, phrases.Resource, graphs.Resource)
		})
	})
	theNeighbour = neighbour{
		lives: map[resourceName]func() (dynamic.Interface, error){
			bundles: besideBundles, samples: besideAuthored, phrases: besideAuthored, graphs: besideAuthored,
		},
		uids: map[resourceName]map[string]types.UID{},
	}
)

// hasToo gives the neighbour an instance like the one that another consumer is about to get, if the kind stays for all tests.
func (n *neighbour) hasToo(ctx context.Context, resource resourceName, instance *unstructured.Unstructured) error {
	lives, ok := n.lives[resource]
	if !ok || instance.GetNamespace() != namespace {
		return nil
	}
	client, err := lives()
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	name := instance.GetName()
	if n.uids[resource] == nil {
		n.uids[resource] = map[string]types.UID{}
	}
	if n.uids[resource][name] != "" {
		return nil
	}
	made, err := client.Resource(resource).Namespace(namespace).Create(ctx, instance.DeepCopy(), metav1.CreateOptions{})
	if apierrors.IsNotFound(err) {
		return nil // it needs something that only the test's consumer has, such as a namespace
	}
	if err != nil {
		return fmt.Errorf("the neighbour's %s %s: %w", instance.GetKind(), name, err)
	}
	n.uids[resource][name] = made.GetUID()
	return nil
}

// moveIn makes a workspace of the neighbour's, and binds offerings there.
func moveIn(user testbed.User, bind func(context.Context, testbed.User) error) (dynamic.Interface, error) {
	ctx := context.Background()
	if err := bed.AddConsumer(ctx, user, offers); err != nil {
		return nil, err
	}
	if err := bind(ctx, user); err != nil {
		return nil, err
	}
	return dynamicClient(user)
}

func bindBundles(ctx context.Context, user testbed.User) error {
	binding, err := os.ReadFile(testdata("binding.yaml"))
	if err != nil {
		return err
	}
	return bed.ApplyBinding(ctx, user, string(binding))
}

// unharmed says which of the neighbour's instances is not what it was. krop check looks at their children.
func (n *neighbour) unharmed(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for resource, made := range n.uids {
		client, err := n.lives[resource]()
		if err != nil {
			return err
		}
		list, err := client.Resource(resource).Namespace(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		there := map[string]types.UID{}
		for _, each := range list.Items {
			there[each.GetName()] = each.GetUID()
		}
		for name, uid := range made {
			if there[name] != uid {
				return fmt.Errorf("the neighbour's %s %s had UID %s, and has %q now", resource.Resource, name, uid, there[name])
			}
		}
	}
	return nil
}
