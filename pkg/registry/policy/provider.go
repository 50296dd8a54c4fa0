package policy

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/singleflight"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/warning"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// minPause joins the changes of one kubectl apply. After failures the pause doubles, up to outagePause while kcp doesn't answer,
	// and up to repairPause while the provider has to do something.
	minPause    = 250 * time.Millisecond
	outagePause = 2 * time.Second
	repairPause = 30 * time.Second
	// resync is for what no watch shows: rights, DNS and the version of kcp.
	resync = 10 * time.Minute
	jitter = 0.2
)

// provider has the rules of one workspace.
type provider struct {
	config   Config
	cluster  logicalcluster.Name
	lifetime context.Context
	stop     context.CancelFunc
	reads    singleflight.Group
	core     *budget.FairSemaphore

	mutex   sync.Mutex
	apis    map[string]*api // by blueprint
	rules   *rules          // nil until they were read; a failure leaves them as they are
	failure error           // of the last read
}

func startProvider(ctx context.Context, config Config, cluster logicalcluster.Name) *provider {
	p := &provider{config: config, cluster: cluster, core: newCore(), apis: map[string]*api{}}
	p.lifetime, p.stop = context.WithCancel(ctx)
	go p.follow(p.lifetime)
	return p
}

// follow reads all rules again when one changes. They are few and change rarely, so that this costs less than six informers.
func (p *provider) follow(ctx context.Context) {
	backoff := minPause
	for ctx.Err() == nil {
		read, err := p.refresh(ctx)
		backoff = min(2*backoff, repairPause)
		if err == nil && p.isUnsettled() {
			err = read.awaitChange(ctx, backoff, func() bool { return true })
		} else if err == nil {
			next := time.Now().Add(wait.Jitter(resync, jitter))
			isDue := func() bool { return time.Now().After(next) || p.isUnsettled() } // for a new blueprint
			if err = read.awaitChange(ctx, repairPause, isDue); err == nil {
				backoff = minPause
			}
		}
		pause := minPause
		if err != nil {
			klog.FromContext(ctx).V(2).Info("admission rules can't be followed", "cluster", p.cluster, "err", err)
			if !isLasting(err) {
				backoff = min(backoff, outagePause)
			}
			pause = backoff
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait.Jitter(pause, jitter)):
		}
	}
}

// isUnsettled looks only at rules for the APIs of blueprints. The others may well use what krop may never read.
func (p *provider) isUnsettled() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, of := range p.apis {
		if p.rules.about(of.resource).isUnsettled() {
			return true
		}
	}
	return false
}

func (p *provider) lastRules() rules {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return ptr.Deref(p.rules, rules{})
}

// refresh reads the rules, or waits for the read that is in progress.
func (p *provider) refresh(ctx context.Context) (*reading, error) {
	done := p.reads.DoChan("", func() (any, error) {
		read, err := readRules(p.lifetime, p.config, p.cluster, p.lastRules())
		p.record(read, err)
		return read, err
	})
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case result := <-done:
		return result.Val.(*reading), result.Err
	}
}

func (p *provider) record(read *reading, failure error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.failure = failure; failure == nil && !reflect.DeepEqual(p.rules, read.rules) {
		p.rules = read.rules
		for _, of := range p.apis {
			of.chain = nil
		}
	}
	for _, of := range p.apis {
		if conditionOf(of, p.rules, failure) != of.condition {
			p.config.Changed(v1alpha1.ExportKey{Cluster: p.cluster, Name: of.resource.String()})
		}
	}
}

var (
	errUnread   = errors.New("the provider's admission policies and webhooks can't be read now")
	errOptional = errors.New("the provider's admission policies and webhooks can't be read now; none is known for this API")
)

// chainOf is nil if the blueprint's API has no rules. If they were never read, it tries that first.
func (p *provider) chainOf(ctx context.Context, blueprint string) (*chain, error) {
	found, err := p.knownChain(blueprint)
	if err == nil {
		return found, nil
	}
	if _, err := p.refresh(ctx); err != nil && ctx.Err() != nil {
		return nil, registry.TryAgain(errUnread.Error())
	}
	found, err = p.knownChain(blueprint)
	if errors.Is(err, errOptional) {
		warning.AddWarning(ctx, "", err.Error())
	} else if err != nil {
		return nil, registry.TryAgain(err.Error())
	}
	return found, nil
}

func (p *provider) knownChain(blueprint string) (*chain, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	of := p.apis[blueprint]
	switch {
	case of == nil, p.rules == nil && of.hadRules():
		return nil, errUnread
	case p.rules == nil && isLasting(p.failure):
		return nil, nil // the condition says so
	case p.rules == nil:
		return nil, errOptional
	case of.chain == nil:
		of.chain = newChain(p.rules.about(of.resource), of.isOlder, p.config.Allowed.For(p.cluster))
	}
	if of.chain.isEmpty {
		return nil, nil
	}
	return of.chain, nil
}
