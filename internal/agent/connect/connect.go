// Package connect prepares a workspace for the agent of a cluster, and makes the manifests that connect the cluster to it.
package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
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

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	"go.opendefense.cloud/krop/internal/agent/definition"
	"go.opendefense.cloud/krop/internal/clients/remote"
)

// Options say what is connected. The flags of krop connect describe them.
type Options struct {
	// Name is that of the Connection and the bindings. The ServiceAccount and the roles have it in theirs.
	Name string
	// APIs are all of krop's that the workspace has bound if it is empty.
	APIs []string
	// Namespaces get a Binding each. Without any, there is a ClusterBinding.
	Namespaces     []string
	Related        []api.RelatedResource
	AgentNamespace string
	// Server is the address of the workspace for the agent. It is the user's if empty.
	Server               string
	Duration             time.Duration
	Adopt, Roles, Rotate bool
}

// Result is what Prepare has done.
type Result struct {
	// Manifests are to be applied in the cluster, in this order. They contain the token.
	Manifests []*unstructured.Unstructured
	APIs      []string
	Expires   time.Time
}

// accountNamespace has the ServiceAccounts. Every workspace has it.
const accountNamespace = metav1.NamespaceDefault

func (o Options) account() string { return api.Name + "-" + o.Name }

func (o Options) role() string { return api.Name + ":" + o.Name }

// Prepare acts as the user, who has to administer the workspace. It can be repeated: earlier tokens stay valid, unless Rotate is set.
func Prepare(ctx context.Context, user *rest.Config, o Options) (*Result, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	if _, err := o.kubeconfig(user, "none"); err != nil { // before anything is revoked
		return nil, err
	}
	workspace, err := kubernetes.NewForConfig(user)
	if err != nil {
		return nil, err
	}
	bound, err := definition.Bound(ctx, workspace.Discovery().RESTClient())
	if err != nil && len(o.APIs) == 0 { // otherwise, an instance says so if the agent lacks the right to read a nested one
		return nil, err
	}
	if o.APIs, err = o.chooseAPIs(ctx, workspace.Discovery().RESTClient(), bound); err != nil {
		return nil, err
	}
	if err := o.grant(ctx, workspace, bound); err != nil {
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
	return &Result{Manifests: manifests, APIs: o.APIs, Expires: token.Status.ExpirationTimestamp.Time}, err
}

// minDuration is the shortest life that an API server gives a token.
const minDuration = 10 * time.Minute

func (o Options) validate() error {
	var errs []error
	report := func(what, value string, problems []string) {
		if len(problems) > 0 {
			errs = append(errs, fmt.Errorf("%s %q: %s", what, value, problems[0]))
		}
	}
	report("the name", o.Name, validation.IsDNS1123Label(o.Name))
	if o.Name == "webhook" {
		report("the name", o.Name, []string{"its Secret would be that of the agent's certificate"})
	}
	for _, namespace := range append([]string{o.AgentNamespace}, o.Namespaces...) {
		report("the namespace", namespace, validation.IsDNS1123Label(namespace))
	}
	for _, related := range o.Related {
		report("the object", related.Name, validation.IsDNS1123Subdomain(related.Name))
	}
	if o.Duration < minDuration {
		errs = append(errs, fmt.Errorf("a token lasts at least %s", minDuration))
	}
	return errors.Join(errs...)
}

func (o Options) chooseAPIs(ctx context.Context, workspace rest.Interface, bound []string) ([]string, error) {
	if len(o.APIs) == 0 {
		return bound, nil
	}
	for _, name := range o.APIs {
		reader := definition.Reader{Resource: schema.ParseGroupResource(name)}
		if _, err := reader.Read(ctx, workspace, ""); api.IsProblem(err) {
			return nil, fmt.Errorf("%w; its APIs of krop are: %s", err, cmp.Or(strings.Join(bound, ", "), "none"))
		} else if err != nil {
			return nil, err
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(o.APIs))), nil
}

// grant writes the ServiceAccount and its rights. Tokens name the account's UID, so a new account revokes them.
func (o Options) grant(ctx context.Context, workspace kubernetes.Interface, bound []string) error {
	accounts, options := workspace.CoreV1().ServiceAccounts(accountNamespace), metav1.ApplyOptions{FieldManager: "krop-connect", Force: true}
	role := rbacv1apply.ClusterRole(o.role())
	for _, rule := range o.rightsInWorkspace(bound) {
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
	if o.Rotate {
		if err := accounts.Delete(ctx, o.account(), metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	_, err := accounts.Apply(ctx, corev1apply.ServiceAccount(o.account(), accountNamespace), options)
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
