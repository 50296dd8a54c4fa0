package main

import (
	"context"
	_ "embed"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed blueprints.yaml
var blueprints string

//go:embed binding.yaml
var bindings string

//go:embed hostrights.yaml
var hostRights string

// namespace that everything is created in.
const namespace = "default"

var (
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	bares      = schema.GroupVersionResource{Group: "bench.example.org", Version: "v1", Resource: "bares"}
	fives      = schema.GroupVersionResource{Group: "bench.example.org", Version: "v1", Resource: "fives"}
	hosteds    = schema.GroupVersionResource{Group: "bench.example.org", Version: "v1", Resource: "hosteds"}

	pieces = schema.GroupVersionResource{Group: "bench.example.org", Version: "v1", Resource: "pieces"}
)

// handWritten is what a client writes with that does krop's work by hand. Its objects belong to the consumer's binding, as krop's
// children do: otherwise nobody would delete them with it, and kcp's garbage collector would have less to do.
type handWritten struct {
	dynamic.Interface
	owners []metav1.OwnerReference
}

// bench is the test bed with everything published and bound.
type bench struct {
	bed          *testbed.Bed
	provider     dynamic.Interface // the provider in its workspace
	consumer     dynamic.Interface // the consumer in its own, through kcp
	other        dynamic.Interface // another consumer
	otherVirtual handWritten       // the other consumer's workspace, through the virtual workspace that krop writes through
	host         dynamic.Interface // the host's administrator

	krop, kro *contender             // on the test bed that has kro
	phase     atomic.Pointer[string] // what is being measured, for profiles

	pieces     stock // instances of the other consumer, with five children each
	handPieces stock // five ConfigMaps each, written by hand beside the pieces
	published  stock // blueprints that differ, each bound and with an instance
}

// prepare publishes and binds everything.
func (b *bench) prepare(ctx context.Context) error {
	if _, err := b.bed.Kubectl(testbed.Host).Apply(ctx, hostRights); err != nil {
		return err
	}
	provider := b.bed.Kubectl(testbed.Provider)
	if _, err := provider.Apply(ctx, blueprints+separator+piecesBlueprint()); err != nil {
		return err
	}
	if _, err := provider.Run(ctx, "wait", "--for=condition=Ready", "rgd", "--all", "--timeout=60s"); err != nil {
		return err
	}
	for _, user := range []testbed.User{testbed.Consumer, testbed.Consumer2} {
		consumer := b.bed.Kubectl(user)
		if _, err := consumer.Apply(ctx, bindings); err != nil {
			return err
		}
		if _, err := consumer.Run(ctx, "wait", "--for=condition=Ready", "apibinding", "--all", "--timeout=60s"); err != nil {
			return err
		}
	}
	return b.connect(ctx)
}

// separator is between YAML documents.
const separator = "\n---\n"

// piecesBlueprint is that of five children under another name, for what happens to all instances of a blueprint.
func piecesBlueprint() string {
	return strings.NewReplacer("{name: fives}", "{name: pieces}", "kind: Five", "kind: Piece").Replace(blueprintOf(fives))
}

// blueprintOf is the one in blueprints.yaml.
func blueprintOf(resource schema.GroupVersionResource) string {
	for document := range strings.SplitSeq(blueprints, separator) {
		if strings.Contains(document, "{name: "+resource.Resource+"}") {
			return document
		}
	}
	return ""
}

func (b *bench) connect(ctx context.Context) (err error) {
	if b.host, err = b.client(testbed.Host); err != nil {
		return err
	}
	b.otherVirtual, err = b.byHandFor(ctx, testbed.Consumer2, b.other)
	return err
}

func (b *bench) byHandFor(ctx context.Context, consumer testbed.User, own dynamic.Interface) (handWritten, error) {
	config, err := b.virtualConfig(ctx, consumer)
	if err != nil {
		return handWritten{}, err
	}
	binding, err := own.Resource(apiBindings).Get(ctx, fives.Resource, metav1.GetOptions{})
	if err != nil {
		return handWritten{}, err
	}
	client, err := dynamic.NewForConfig(config)
	return handWritten{client, []metav1.OwnerReference{{
		APIVersion: binding.GetAPIVersion(), Kind: binding.GetKind(), Name: binding.GetName(), UID: binding.GetUID(),
	}}}, err
}

// virtualConfig is the way that krop takes to a consumer: the virtual workspace of the export.
func (b *bench) virtualConfig(ctx context.Context, consumer testbed.User) (*rest.Config, error) {
	config, err := b.bed.Config(testbed.Provider)
	if err != nil {
		return nil, err
	}
	exports, err := b.bed.Cluster(ctx, testbed.Provider)
	if err != nil {
		return nil, err
	}
	target, err := b.bed.Cluster(ctx, consumer)
	if err != nil {
		return nil, err
	}
	address, err := url.Parse(config.Host)
	if err != nil {
		return nil, err
	}
	address.Path = fmt.Sprintf("/services/apiexport/%s/%s/clusters/%s", exports, fives.GroupResource(), target)
	config.Host = address.String()
	return config, nil
}
