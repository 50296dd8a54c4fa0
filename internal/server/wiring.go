package server

import (
	"fmt"
	"reflect"

	"go.opendefense.cloud/krop/internal/api/optional"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/functions"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

// Constructors in pkg/ accept parts that lack the optional methods, and then leave out checks that protect data. The server must not run
// like that. So a changed signature does not compile here, and a part that is missing or wrapped ends the start.

type (
	expirer    = optional.Expirer[compose.Request, deletion.Facts, compose.StatusWriter, compose.Result]
	marker     = optional.Marker[compose.Request]
	shardViews = optional.ShardViews[kcp.ShardView]
)

var (
	_ expirer                     = (*compose.Composer)(nil)
	_ marker                      = (*compose.Composer)(nil)
	_ shardViews                  = (*kcp.Bindings)(nil)
	_ optional.LastingBindings    = (*kcp.Bindings)(nil)
	_ optional.OwnerConfirmer     = (*kcp.Bindings)(nil)
	_ optional.ShardedBindings    = (*kcp.Bindings)(nil)
	_ optional.WorkspacePaths     = (*kcp.Bindings)(nil)
	_ optional.HoldersReader      = (*kcp.Bindings)(nil)
	_ optional.ShardedKcp         = (*kcp.Client)(nil)
	_ optional.Absences           = (*kcp.Client)(nil)
	_ optional.ShardRouting       = (*kcp.RouteMonitor)(nil)
	_ optional.FunctionLister     = (*functions.Controller)(nil)
	_ optional.BookmarkingSources = (*plane.Set)(nil)
)

// mustBe panics, since no flag or stored object can cause this: every start of such a binary fails.
func mustBe[T, Part any](part Part) {
	if _, is := any(part).(T); !is {
		panic(fmt.Sprintf("the server's %v is a %T, which is no %v", reflect.TypeFor[Part](), part, reflect.TypeFor[T]()))
	}
}

func checkedPlanes(c plane.Config) plane.Config {
	mustBe[plane.Endpoints](c.Consumers)
	return c
}

func checkedConsumers(c compose.Consumers) compose.Consumers {
	mustBe[optional.OwnerConfirmer](c)
	return c
}

func checkedInstances(c gc.InstanceConfig) gc.InstanceConfig {
	mustBe[expirer](c.Composer)
	mustBe[optional.ShardedBindings](c.Bindings)
	mustBe[optional.WorkspacePaths](c.Bindings)
	mustBe[optional.ShardedKcp](c.Kcp)
	mustBe[*plane.Set](c.Planes) // no other type reaches providers' hosts
	mustBe[*plane.Set](c.Sources)
	return c
}

func checkedBuilder(b *instance.Builder) *instance.Builder {
	mustBe[marker](b.Composer)
	return b
}

func checkedBlueprints(c blueprint.Config) blueprint.Config {
	mustBe[optional.Absences](c.Publisher)
	mustBe[optional.HoldersReader](c.Consumers)
	mustBe[optional.ShardRouting](c.Routing)
	mustBe[optional.FunctionLister](c.Functions)
	mustBe[*plane.Set](c.Rights)
	return c
}

func checkedDependencies(d apiserver.Dependencies) apiserver.Dependencies {
	mustBe[shardViews](d.Bindings)
	return d
}
