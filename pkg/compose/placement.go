package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// searchTimeout is how long a new instance waits for a host that may have its former children. A host that takes longer counts as down.
const searchTimeout = 5 * time.Second

// fleet knows a provider's Hosts and blueprints. Safe for concurrent use.
type fleet interface {
	// IsSchedulable says whether a Host takes new instances. It fails with *plane.HostError.
	IsSchedulable(ctx context.Context, host v1alpha1.HostKey) (bool, error)
	// Siblings are the current revisions of all blueprints in the export's workspace, in the order of their names.
	Siblings(export v1alpha1.ExportKey) []*engine.Program
}

// noFleet knows no other blueprint, and no unschedulable Host.
type noFleet struct{}

// IsSchedulable implements fleet.
func (noFleet) IsSchedulable(context.Context, v1alpha1.HostKey) (bool, error) { return true, nil }

// Siblings implements fleet.
func (noFleet) Siblings(v1alpha1.ExportKey) []*engine.Program { return nil }

// needsHost says whether the instance has yet to get one of the provider's Hosts.
func (r Request) needsHost() bool {
	return len(r.Program.Hosts) > 0 && r.host == "" && engine.HostOf(r.Instance) == "" && r.Program.UsesHost() && !engine.HasHostChildren(r.Instance)
}

// schedule chooses the Host of an instance whose blueprint has no expression for it. If all are unschedulable, the plan has the first.
func (w *work) schedule(ctx context.Context) error {
	program := w.request.Program
	if program.SelectsHost || len(program.Hosts) < 2 || !w.request.needsHost() {
		return nil
	}
	if record := w.takeover.record; record != nil && slices.Contains(program.Hosts, record.Host) {
		w.request.host = record.Host
		return nil
	}
	for _, host := range program.HostKeys() {
		switch isOpen, err := w.composer.Fleet.IsSchedulable(ctx, host); {
		case isOpen:
			w.request.host = host.Name
			return nil
		case err != nil && !isMissingHost(err):
			return reject(w.request, []finding{hostFinding(err)})
		}
	}
	return nil
}

func isMissingHost(err error) bool {
	return errors.Is(err, plane.ErrNoSuchHost) || errors.Is(err, plane.ErrHostGone)
}

func hostFinding(err error) finding {
	return finding{key: v1alpha1.ObjectKey{Target: v1alpha1.TargetHost}, err: err}
}

// admitHost returns the Host of a new instance: the one with children that it takes back, or else the plan's if that is schedulable.
func (w *work) admitHost(ctx context.Context, plan *engine.Plan) (string, error) {
	program := w.request.Program
	if plan.HostError != nil || w.takeover.record != nil {
		return plan.Host, nil
	}
	isOpen, err := w.composer.Fleet.IsSchedulable(ctx, program.Export.Host(plan.Host))
	if !isOpen || len(program.Hosts) > 1 {
		if former := w.formerHost(ctx, plan); former != "" {
			return former, nil
		}
	}
	switch {
	case isOpen, isMissingHost(err): // the dry runs have reported that
		return plan.Host, nil
	case err != nil:
		return "", reject(w.request, []finding{hostFinding(err)})
	}
	message := "all hosts of this API are unschedulable, and take no new instances: ask the provider"
	if program.SelectsHost {
		message = engine.DescribeHost(plan.Host) + " is unschedulable, and takes no new instances: select another one, or ask the provider"
	}
	cause := metav1.StatusCause{Type: metav1.CauseTypeFieldValueInvalid, Field: cmp.Or(cmp.Or(plan.HostFields...), "spec"), Message: message}
	return "", rejection(w.request, &problem{code: http.StatusUnprocessableEntity}, []metav1.StatusCause{cause})
}

// formerHost is the one with the newest object that the instance would take back; empty if there is none.
func (w *work) formerHost(ctx context.Context, plan *engine.Plan) (host string) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	hosts, children := w.request.Program.HostKeys(), childrenToSearch(plan)
	created := inParallel(ctx, hosts, func(ctx context.Context, on v1alpha1.HostKey) time.Time { return w.newestFormer(ctx, on, children) })
	var newest time.Time
	for i, at := range created {
		if at.After(newest) || !at.IsZero() && at.Equal(newest) && hosts[i].Name == plan.Host { // two Hosts may be one cluster
			newest, host = at, hosts[i].Name
		}
	}
	return host
}

// childrenToSearch has one child of each node on the host. An isolated namespace is no sign of an instance, since it always stays.
func childrenToSearch(plan *engine.Plan) (children []attempt) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		isShared := node.Isolated && node.GVR.GroupResource() == namespaces
		if node.Target == v1alpha1.TargetHost && len(node.Children) > 0 && !isShared {
			children = append(children, attempt{node: node, child: node.Children[0]})
		}
	}
	return children
}

// newestFormer is zero if the host has none of the children. So it is if the host fails, which must not keep instances off the others.
func (w *work) newestFormer(ctx context.Context, host v1alpha1.HostKey, children []attempt) (newest time.Time) {
	at, err := plane.On(w.composer.planes, host).For(ctx, v1alpha1.TargetHost, w.request.Program.Export, w.request.Consumer)
	if err != nil {
		return newest
	}
	for _, a := range children {
		if a.foreign, err = at.Get(ctx, plane.Object{GVR: a.node.GVR, Namespace: a.child.Key.Namespace, Name: a.child.Key.Name}); err != nil {
			continue
		}
		if engine.Marked(a.foreign) && hashOf(a.foreign) == "" { // a move has left it behind
			continue
		}
		isOfKey := w.request.isNamedBy(a.foreign) || a.foreign.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == w.request.instanceKey().String()
		if created := a.foreign.GetCreationTimestamp().Time; isOfKey && !isTerminating(a.foreign) && w.isAvailable(a) && created.After(newest) {
			newest = created
		}
	}
	return newest
}

// preflightOn checks a new instance again, on the Host that has its former children.
func (c *Composer) preflightOn(ctx context.Context, request Request, host string) (*Result, error) {
	request.host = host
	result, err := c.preflight(ctx, request)
	if err == nil {
		result.Warnings = append(result.Warnings,
			fmt.Sprintf("the instance goes to %s, where it takes back the children of an earlier instance of this name", engine.DescribeHost(host)))
	}
	return result, err
}
