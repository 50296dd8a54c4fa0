package server

import (
	"testing"

	"go.opendefense.cloud/krop/internal/kinds/functions"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

type wiring struct {
	planes     plane.Config
	consumers  compose.Consumers
	instances  gc.InstanceConfig
	builder    instance.Builder
	blueprints blueprint.Config
	server     apiserver.Dependencies
}

func startsWith(change func(*wiring)) (starts bool) {
	composer, bindings, client, planes := &compose.Composer{}, &kcp.Bindings{}, &kcp.Client{}, &plane.Set{}
	w := &wiring{
		planes:     plane.Config{Consumers: bindings},
		consumers:  bindings,
		instances:  gc.InstanceConfig{Composer: composer, Bindings: bindings, Kcp: client, Planes: planes, Sources: planes},
		builder:    instance.Builder{Composer: composer},
		blueprints: blueprint.Config{Publisher: client, Consumers: bindings, Routing: &kcp.RouteMonitor{}, Functions: &functions.Controller{}, Rights: planes},
		server:     apiserver.Dependencies{Bindings: bindings},
	}
	change(w)
	defer func() { starts = recover() == nil }()
	checkedPlanes(w.planes)
	checkedConsumers(w.consumers)
	checkedInstances(w.instances)
	checkedBuilder(&w.builder)
	checkedBlueprints(w.blueprints)
	checkedDependencies(w.server)
	return true
}

func TestAPartWithoutItsOptionalMethodsEndsTheStart(t *testing.T) {
	if !startsWith(func(*wiring) {}) {
		t.Fatal("the server's own parts are rejected")
	}
	for lost, change := range map[string]func(*wiring){
		"marks of children":       func(w *wiring) { w.builder.Composer = struct{ instance.Composer }{w.builder.Composer} },
		"the expiry of orphans":   func(w *wiring) { w.instances.Composer = struct{ gc.Composer }{w.instances.Composer} },
		"confirmed owners":        func(w *wiring) { w.consumers = struct{ compose.Consumers }{w.consumers} },
		"empty shards":            func(w *wiring) { w.instances.Bindings = struct{ gc.Bindings }{w.instances.Bindings} },
		"proofs of absence":       func(w *wiring) { w.instances.Kcp = nil },
		"absent providers":        func(w *wiring) { w.blueprints.Publisher = struct{ blueprint.Publisher }{w.blueprints.Publisher} },
		"rights on hosts":         func(w *wiring) { w.blueprints.Rights = struct{ blueprint.Rights }{w.blueprints.Rights} },
		"the shards of consumers": func(w *wiring) { w.planes.Consumers = struct{ plane.Consumers }{w.planes.Consumers} },
		"the views of shards":     func(w *wiring) { w.server.Bindings = struct{ apiserver.Bindings }{w.server.Bindings} },
	} {
		if startsWith(change) {
			t.Errorf("the server starts without %s", lost)
		}
	}
}
