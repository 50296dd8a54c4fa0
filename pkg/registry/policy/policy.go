// Package policy applies the admission policies and webhooks of a provider's workspace, its "rules", to instances. kcp does that
// for ordinary exports, but not for virtual storage. Matching, evaluation and calls are those of k8s.io/apiserver's plugins.
package policy

import (
	"context"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Config is what an Enforcer works with.
type Config struct {
	Planes     *plane.Set
	Namespaces instance.Namespaces
	Allowed    dialer.AllowList
	Limits     budget.Limits
	// Since is when this installation began to apply rules. Older blueprints skip webhooks that are not allowed.
	Since time.Time
	// NamesUsers says whether shards vouch for the users that they name.
	NamesUsers func(context.Context, logicalcluster.Name) (bool, error)
	// Changed is called when the condition of an export's blueprint has changed. It must not block.
	Changed func(v1alpha1.ExportKey)
}

// Enforcer follows the rules of all workspaces that have blueprints. Safe for concurrent use. A nil Enforcer has no rules.
type Enforcer struct {
	config   Config
	lifetime context.Context

	mutex     sync.Mutex
	providers map[logicalcluster.Name]*provider
}

// api is what is known of one blueprint.
type api struct {
	resource schema.GroupResource
	// isOlder says that the blueprint was created before Config.Since.
	isOlder bool
	// condition is stored in the blueprint. After a restart, it tells whether there were rules. Zero if there is none.
	condition metav1.Condition
	// chain is nil until an instance is written.
	chain *chain
}

// New makes an Enforcer that works until ctx ends.
func New(ctx context.Context, config Config) *Enforcer {
	return &Enforcer{config: config, lifetime: ctx, providers: map[logicalcluster.Name]*provider{}}
}

// Track must be called before a blueprint is served. It doesn't wait for the workspace.
func (e *Enforcer) Track(blueprint *v1alpha1.ResourceGraphDefinition) {
	if e == nil {
		return
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	cluster := logicalcluster.From(blueprint)
	if e.providers[cluster] == nil {
		e.providers[cluster] = startProvider(e.lifetime, e.config, cluster)
	}
	p := e.providers[cluster]
	p.mutex.Lock()
	defer p.mutex.Unlock()
	now := &api{resource: schema.ParseGroupResource(blueprint.Status.ExportedAPI), isOlder: blueprint.CreationTimestamp.Time.Before(e.config.Since)}
	if known := p.apis[blueprint.Name]; known != nil && known.resource == now.resource && known.isOlder == now.isOlder {
		now.chain = known.chain
	}
	if stored := meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionAdmissionEnforced); stored != nil {
		now.condition = condition(stored.Reason, stored.Message)
	}
	p.apis[blueprint.Name] = now
}

// Forget ends what Track has begun.
func (e *Enforcer) Forget(cluster logicalcluster.Name, blueprint string) {
	if e == nil {
		return
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	p := e.providers[cluster]
	if p == nil {
		return
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if delete(p.apis, blueprint); len(p.apis) == 0 {
		p.stop()
		delete(e.providers, cluster)
	}
}

// Condition is the one that the caller has to store in a blueprint; zero for none.
func (e *Enforcer) Condition(cluster logicalcluster.Name, blueprint string) metav1.Condition {
	p := e.provider(cluster)
	if p == nil {
		return metav1.Condition{}
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	of := p.apis[blueprint]
	if of == nil {
		return metav1.Condition{}
	}
	of.condition = conditionOf(of, p.rules, p.failure)
	return of.condition
}

func (e *Enforcer) provider(cluster logicalcluster.Name) *provider {
	if e == nil {
		return nil
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.providers[cluster]
}
