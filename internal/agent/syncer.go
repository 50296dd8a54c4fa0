package agent

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/definition"
	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/engine"
)

// syncer looks after one API. It keeps the definition current, and one session running that fits the definition, the Connection and
// the bindings. Without a workspace, the session only tells the instances why they are not synced.
type syncer struct {
	*controller
	name      string
	served    definition.Reader
	installer installer
	session   *session
	state     syncerState
	absence   absence
}

// syncerState is what the bindings of an API report.
type syncerState struct {
	connection string
	// bindings has versionOf each binding that the state is about.
	bindings        string
	isClusterScoped bool
	problem         api.Problem
	// notice says what the cluster lacks, although the API is synced.
	notice string
	// denied is that of the session; nil if there is none.
	denied *board[api.Problem]
}

// problemIn returns what keeps the API from being synced in the namespace of a binding.
func (s syncerState) problemIn(namespace string) api.Problem {
	if s.problem.Exists() || s.denied == nil {
		return s.problem
	}
	return s.denied.get(namespace)
}

// inputs are what a syncer depends on, as far as the agent's caches know it.
type inputs struct {
	definition, connection, bindings string
	workspace                        *client
	problem                          api.Problem
}

// sessionKey is what a session depends on.
type sessionKey struct {
	definition    types.UID
	generation    int64
	bindings      string
	workspace     *client
	remoteVersion string
	isGone        bool
	problem       api.Problem
}

func newSyncer(c *controller, name string) *syncer {
	return &syncer{
		controller: c, name: name,
		served: definition.Reader{Resource: schema.ParseGroupResource(name)}, installer: *c.installerOf(name),
	}
}

func (s *syncer) run(ctx context.Context) {
	ctx = klog.NewContext(ctx, klog.FromContext(ctx).WithValues("resource", s.name))
	defer s.stopSession()
	var last inputs
	due := time.NewTimer(checkInterval)
	for ctx.Err() == nil {
		changed, route := s.changed.Changed(), s.directory.routeOf(s.name)
		if in := s.inputsOf(route); in != last && in.connection != "" && (in.workspace != nil || in.problem.Exists()) {
			last = in
			s.publish(ctx, in, s.reconcile(ctx, route, in))
			due.Reset(intervalAfter(s.state.problem))
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-due.C:
			last = inputs{}
		case <-s.session.ended():
			s.stopSession()
			last = inputs{}
			_ = concurrent.Sleep(ctx, watchPause)
		}
	}
}

func (s *syncer) inputsOf(r route) inputs {
	in := inputs{definition: r.definition, connection: r.connection}
	for _, binding := range r.bindings {
		in.bindings += versionOf(binding)
	}
	in.workspace, in.problem = s.connections.workspaceOf(r.connection)
	return in
}

func (s *syncer) publish(ctx context.Context, in inputs, problem api.Problem) {
	if problem != s.state.problem && problem.Exists() && ctx.Err() == nil {
		klog.FromContext(ctx).Error(problem, "the API is not synced", "reason", problem.Reason)
	}
	s.state.connection, s.state.bindings, s.state.problem = in.connection, in.bindings, problem
	if s.state.denied = nil; s.session != nil {
		s.state.denied = s.session.denied
	}
	s.states.set(ctx, s.name, s.state)
}

// reconcile returns what keeps the API from being synced.
func (s *syncer) reconcile(ctx context.Context, r route, in inputs) api.Problem {
	installed, err := s.installer.read(ctx)
	if err != nil {
		if api.IsProblem(err) {
			s.stopSession()
		}
		return s.problemOf(err)
	}
	key := sessionKey{bindings: in.bindings, problem: in.problem}
	if in.workspace != nil {
		served, err := s.checkWorkspace(ctx, in.workspace, versionIn(installed))
		if err == nil {
			key.workspace, key.remoteVersion = in.workspace, versionIn(served)
			if len(r.bindings) > 0 {
				installed, s.state.notice, err = s.installer.installIfReadable(ctx, installed, served, r.connection)
			}
			if apihelpers.HasServedCRDVersion(served, versionIn(installed)) {
				key.remoteVersion = versionIn(installed)
			}
		}
		key.problem = s.problemOf(err)
		if key.workspace != nil {
			s.absence = absence{}
		} else {
			key.isGone = isAbsent(ctx, in.workspace, s.served.Resource.WithVersion(versionIn(installed))) && s.absence.lasts(time.Now())
		}
	}
	if installed == nil {
		s.stopSession()
		return key.problem
	}
	s.state.isClusterScoped = installed.Spec.Scope == apiextensionsv1.ClusterScoped
	key.definition, key.generation = installed.UID, installed.Generation
	if err := s.ensureSession(ctx, key, installed, r.bindings); err != nil {
		key.workspace, key.remoteVersion, key.problem = nil, "", s.problemOf(err)
		if s.ensureSession(ctx, key, installed, r.bindings) != nil {
			s.stopSession()
		}
	}
	return key.problem
}

// checkWorkspace reads the API's definition, and makes sure that krop answers for it.
func (s *syncer) checkWorkspace(ctx context.Context, workspace *client, version string) (served *apiextensionsv1.CustomResourceDefinition, err error) {
	err = check(ctx, s.state.problem, func(ctx context.Context) (err error) {
		if served, err = s.served.Read(ctx, workspace.raw, version); err == nil {
			_, err = workspace.metadata.Resource(s.served.Resource.WithVersion(versionIn(served))).List(ctx, metav1.ListOptions{Limit: 1})
		}
		return err
	})
	if err != nil && !api.IsProblem(err) {
		err = fmt.Errorf("reading %s in the workspace: %w", s.name, err)
	}
	return served, err
}

func (s *syncer) problemOf(err error) api.Problem {
	if apierrors.IsForbidden(err) {
		return api.Problem{Reason: api.ReasonForbidden, Message: fmt.Sprintf("the agent lacks a right that krop connect and its output grant: %v", err)}
	}
	return steady(s.state.problem, api.ProblemOf(err, api.ReasonSyncFailed))
}

// ensureSession only replaces the running session once the watches of the next one are open.
func (s *syncer) ensureSession(ctx context.Context, key sessionKey, installed *apiextensionsv1.CustomResourceDefinition, bindings []api.Binding) error {
	if s.session != nil && s.session.key == key {
		return nil
	}
	kind := &instance.Kind{
		Cluster: s.cluster, Resource: s.served.Resource.WithVersion(versionIn(installed)), RemoteVersion: key.remoteVersion, IsGone: key.isGone,
		Problem: key.problem, Bindings: bindings, ReportsGeneration: reportsGeneration(installed),
	}
	if key.workspace != nil {
		kind.Workspace = key.workspace.objects
	}
	next := newSession(ctx, key, kind, s.changed)
	if err := next.open(s.local, installed); err != nil {
		next.stop()
		return err
	}
	s.stopSession()
	s.session = next
	next.start()
	next.copyEvents(installed.Spec.Names.Kind)
	s.sessions.add(s.name, next)
	klog.FromContext(ctx).V(1).Info("syncer started", "reason", key.problem.Reason)
	return nil
}

func (s *syncer) stopSession() {
	if s.session != nil {
		s.session.stop()
		s.session = nil
	}
}

func versionIn(crd *apiextensionsv1.CustomResourceDefinition) string {
	if crd == nil {
		return ""
	}
	return crd.Spec.Versions[0].Name
}

func reportsGeneration(crd *apiextensionsv1.CustomResourceDefinition) bool {
	return (&engine.Program{CRD: crd}).ReportsGeneration()
}
