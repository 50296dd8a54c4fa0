// Package connect prepares a workspace for the agent of a cluster, and makes the manifests that connect the cluster to it.
package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	rbacv1apply "k8s.io/client-go/applyconfigurations/rbac/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/internal/agent/definition"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/transport/remote"
)

// Options say what is connected. The workspace stores them from one Request to the next.
type Options struct {
	// Name is that of the Connection and the bindings. The ServiceAccount and the roles have it in theirs.
	Name string `json:"-"`
	Scope
	// AssumedSince is the value of api.AnnotationAssumedSince, until a call names some namespaces or all.
	AssumedSince string `json:"assumedSince,omitempty"`
	// AllAPIs lets a call that names no API add all of krop's that the workspace has bound.
	AllAPIs bool `json:"allAPIs,omitempty"`
	// Dropped APIs are in no binding. The cluster may still have instances of them, which the agent has to finalize.
	Dropped []string `json:"dropped,omitempty"`
	// Readable are the other APIs that the workspace has had. Their instances may be nested in those of the connected ones.
	Readable       []string `json:"readable,omitempty"`
	AgentNamespace string   `json:"agentNamespace"`
	// Server is the address of the workspace for the agent. It is the user's if empty.
	Server   string          `json:"workspaceURL,omitempty"`
	Duration metav1.Duration `json:"duration"`
	Adopt    bool            `json:"adopt,omitempty"`
	Roles    bool            `json:"roles,omitempty"`
}

// Result is what Prepare has done.
type Result struct {
	// Manifests are to be applied in the cluster, in this order. They contain the token.
	Manifests []*unstructured.Unstructured
	APIs      []string
	Expires   time.Time
	// Notes are lines for the user. The first call has none.
	Notes []string
}

// accountNamespace has the ServiceAccounts. Every workspace has it.
const accountNamespace = metav1.NamespaceDefault

func (o Options) account() string { return api.Name + "-" + o.Name }

func (o Options) role() string { return api.Name + ":" + o.Name }

// granted are the APIs whose instances the agent may write.
func (o Options) granted() []string { return union(o.APIs, o.Dropped) }

// Prepare acts as the user, who has to administer the workspace. It can be repeated: earlier options stay unless the request changes
// them, and earlier tokens stay valid unless Rotate is set.
func Prepare(ctx context.Context, user *rest.Config, r Request) (*Result, error) {
	if problems := validation.IsDNS1123Label(r.Name); len(problems) > 0 {
		return nil, fmt.Errorf("the name %q: %s", r.Name, problems[0])
	}
	if _, err := r.withSettings(Options{Name: r.Name}).kubeconfig(user, "none"); err != nil && r.Server != nil {
		return nil, err
	}
	workspace, err := kubernetes.NewForConfig(user)
	if err != nil {
		return nil, err
	}
	var result *Result
	err = retry.OnConflict(retry.DefaultRetry, func() (err error) {
		result, err = r.run(ctx, user, workspace)
		return err
	})
	return result, err
}

// run fails with a conflict if another call has changed the options meanwhile.
func (r Request) run(ctx context.Context, user *rest.Config, workspace kubernetes.Interface) (*Result, error) {
	before, err := readRecord(ctx, workspace, r)
	if err != nil {
		return nil, err
	}
	bound, err := boundAPIs(ctx, workspace.Discovery().RESTClient(), r.Add.APIs, r.addsAllTo(before.Options))
	if err != nil {
		return nil, err
	}
	o, err := r.applyTo(before.Options, bound)
	if err != nil {
		return nil, err
	}
	if _, err := o.kubeconfig(user, "none"); err != nil { // before anything is revoked
		return nil, err
	}
	notes, err := before.notesOn(o, bound)
	if err != nil {
		return nil, err
	}
	if err := o.grant(ctx, workspace, before.version, r.Rotate); err != nil {
		return nil, err
	}
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{ExpirationSeconds: new(int64(o.Duration.Seconds()))}}
	token, err := workspace.CoreV1().ServiceAccounts(accountNamespace).CreateToken(ctx, o.account(), request, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("requesting a token: %w", err)
	}
	kubeconfig, err := o.kubeconfig(user, token.Status.Token)
	if err != nil {
		return nil, err
	}
	manifests, err := o.manifests(kubeconfig)
	return &Result{Manifests: manifests, APIs: o.APIs, Expires: token.Status.ExpirationTimestamp.Time, Notes: notes}, err
}

// DefaultDuration outlasts most clusters, since nothing renews the token. Rotate revokes it.
const DefaultDuration = 10 * 365 * 24 * time.Hour

// minDuration is the shortest life that an API server gives a token.
const minDuration = 10 * time.Minute

func (o Options) validate() error {
	var errs []error
	report := func(what, value string, problems []string) {
		if len(problems) > 0 {
			errs = append(errs, fmt.Errorf("%s %q: %s", what, value, problems[0]))
		}
	}
	if o.Name == "webhook" {
		report("the name", o.Name, []string{"its Secret would be that of the agent's certificate"})
	}
	for _, namespace := range append([]string{o.AgentNamespace}, o.Namespaces...) {
		report("the namespace", namespace, validation.IsDNS1123Label(namespace))
	}
	for _, related := range o.Related {
		report("the object", related.Name, validation.IsDNS1123Subdomain(related.Name))
	}
	if o.Duration.Duration < minDuration {
		errs = append(errs, fmt.Errorf("a token lasts at least %s", minDuration))
	}
	return errors.Join(errs...)
}

// boundAPIs returns the APIs of krop that the workspace serves. The named ones have to be among them.
func boundAPIs(ctx context.Context, workspace rest.Interface, named []string, needsAll bool) ([]string, error) {
	bound, err := definition.Bound(ctx, workspace)
	// With named APIs, an instance says so if the agent lacks the right to read a nested one.
	if isNoWorkspace := apierrors.IsNotFound(err) && len(bound) == 0; isNoWorkspace || err != nil && needsAll {
		return nil, err
	}
	for _, name := range named {
		reader := definition.Reader{Resource: schema.ParseGroupResource(name)}
		if _, err := reader.Read(ctx, workspace, ""); api.IsProblem(err) {
			return nil, fmt.Errorf("%w; its APIs of krop are: %s", err, cmp.Or(strings.Join(bound, ", "), "none"))
		} else if err != nil {
			return nil, err
		}
	}
	return union(bound, named), nil
}

// grant writes the ServiceAccount and its rights. Tokens name the account's UID, so a new account revokes them.
func (o Options) grant(ctx context.Context, workspace kubernetes.Interface, version string, rotate bool) error {
	accounts, options := workspace.CoreV1().ServiceAccounts(accountNamespace), metav1.ApplyOptions{FieldManager: "krop-connect", Force: true}
	stored, err := json.Marshal(o)
	if err != nil {
		return err
	}
	role := rbacv1apply.ClusterRole(o.role()).WithResourceVersion(version).WithAnnotations(map[string]string{annotationOptions: string(stored)})
	for _, rule := range o.rightsInWorkspace() {
		role.WithRules(rbacv1apply.PolicyRule().WithAPIGroups(rule.APIGroups...).WithResources(rule.Resources...).WithResourceNames(rule.ResourceNames...).WithVerbs(rule.Verbs...))
	}
	if _, err := workspace.RbacV1().ClusterRoles().Apply(ctx, role, options); err != nil {
		return err
	}
	binding := rbacv1apply.ClusterRoleBinding(o.role()).
		WithRoleRef(rbacv1apply.RoleRef().WithAPIGroup("rbac.authorization.k8s.io").WithKind("ClusterRole").WithName(o.role())).
		WithSubjects(rbacv1apply.Subject().WithKind("ServiceAccount").WithNamespace(accountNamespace).WithName(o.account()))
	if _, err := workspace.RbacV1().ClusterRoleBindings().Apply(ctx, binding, options); err != nil {
		return err
	}
	if rotate {
		if err := accounts.Delete(ctx, o.account(), metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	_, err = accounts.Apply(ctx, corev1apply.ServiceAccount(o.account(), accountNamespace), options)
	return err
}

// kubeconfig has the user's authority, and none of the user's credentials. It fails if the agent would reject it.
func (o Options) kubeconfig(user *rest.Config, token string) ([]byte, error) {
	trusted := &rest.Config{TLSClientConfig: rest.TLSClientConfig{CAFile: user.CAFile, CAData: user.CAData}}
	if err := rest.LoadTLSFiles(trusted); err != nil {
		return nil, err
	}
	cluster := &clientcmdapi.Cluster{Server: user.Host, TLSServerName: user.ServerName, CertificateAuthorityData: trusted.CAData, InsecureSkipTLSVerify: user.Insecure}
	if o.Server != "" {
		cluster.Server, cluster.TLSServerName = o.Server, ""
	}
	kubeconfig, err := clientcmd.Write(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{o.Name: cluster},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{o.Name: {Token: token}},
		Contexts:       map[string]*clientcmdapi.Context{o.Name: {Cluster: o.Name, AuthInfo: o.Name}},
		CurrentContext: o.Name,
	})
	if err != nil {
		return nil, err
	}
	if _, err := remote.Parse(kubeconfig); err != nil {
		return nil, fmt.Errorf("the agent's kubeconfig: %w", err)
	}
	return kubeconfig, nil
}
