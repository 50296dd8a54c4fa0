package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"

	"github.com/kcp-dev/logicalcluster/v3"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// One provider has a Host. It is the administrator's host too, under other credentials, so it suffers the same faults.
const (
	hostOwner testbed.User = "provider2"
	// hostName is also that of its Secret.
	hostName        = "own"
	hostPath        = "/apis/krop.opendefense.cloud/v1alpha1/hosts/" + hostName
	secretsPath     = namespaces + "/default/secrets"
	roleBindingPath = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/"
	forcedApply     = "?fieldManager=chaos&force=true"
)

// credentials of the Host are those of another user after each rotation, in a group that stands for the provider's workspace.
type credentials struct {
	rotations, workspaces atomic.Int64
	storing               sync.Mutex
	// departed has the logical clusters of the provider's earlier workspaces.
	departed sync.Map
}

func hostUser(rotation int64) string   { return fmt.Sprint("own-", rotation) }
func hostGroup(workspace int64) string { return fmt.Sprint("workspace-", workspace) }

// blueprintOf is a design as this provider applies it.
func (p *provider) blueprintOf(d design) map[string]any {
	object := d.object()
	if spec, ok := object["spec"].(map[string]any); ok && p.user == hostOwner {
		spec["hosts"] = map[string]any{"names": []string{hostName}}
	}
	return object
}

// addHost applies the provider's Host, if it has one.
func (r *run) addHost(ctx context.Context, p *provider) error {
	if p.user != hostOwner {
		return nil
	}
	if err := errors.Join(r.grantCurrent(ctx), r.storeCredentials(ctx, p)); err != nil {
		return err
	}
	return p.send(ctx, http.MethodPatch, hostPath+forcedApply, applyPatch, map[string]any{
		"apiVersion": "krop.opendefense.cloud/v1alpha1", "kind": "Host", "metadata": map[string]any{"name": hostName},
		"spec": map[string]any{"kubeconfigSecretRef": map[string]any{"namespace": "default", "name": hostName}},
	}).err
}

// rotation gives the Host new credentials, and revokes the old ones at its end, whether or not krop has seen that.
func (r *run) rotation() fault {
	var revoke func()
	return fault{"the Host's credentials are rotated", func(ctx context.Context) {
		next := r.credentials.rotations.Load() + 1
		r.report(until(ctx, patience, func(ctx context.Context) error { return r.grant(ctx, rbacv1.UserKind, hostUser(next)) }))
		r.credentials.rotations.Store(next)
		for _, p := range r.providers {
			if p.user == hostOwner {
				r.report(until(ctx, patience, func(ctx context.Context) error { return r.storeCredentials(ctx, p) }))
			}
		}
		revoke = func() {
			r.report(until(ctx, patience, func(ctx context.Context) error { return r.revoke(ctx, next-1) }))
		}
	}, func() { revoke() }}
}

// hostRoles are those of manifests/host.
var hostRoles = []string{"krop-kinds", "krop-child-kinds"}

// depart comes before the deletion of a provider's workspace. Nobody can give krop new credentials after it, so all earlier ones count again.
func (r *run) depart(ctx context.Context, p *provider) error {
	if p.user != hostOwner {
		return nil
	}
	group := hostGroup(r.credentials.workspaces.Load())
	return until(ctx, patience, func(ctx context.Context) error {
		host := p.get(ctx, hostPath)
		if err := errors.Join(host.err, r.grant(ctx, rbacv1.GroupKind, group)); err != nil {
			return err
		}
		r.credentials.departed.Store(logicalcluster.From(host.object).String(), true)
		r.credentials.workspaces.Add(1)
		return nil
	})
}

// isLeftOnHost says whether only the host's administrator may be able to delete a child: a krop that restarts while the provider's
// workspace is being deleted has no credentials.
func (r *run) isLeftOnHost(c child) bool {
	_, departed := r.credentials.departed.Load(c.providerCluster)
	return departed && c.plane == "host"
}

func (r *run) grantCurrent(ctx context.Context) error {
	return r.grant(ctx, rbacv1.UserKind, hostUser(r.credentials.rotations.Load()))
}

func (r *run) grant(ctx context.Context, subjectKind, subject string) (err error) {
	const rbac = rbacv1.GroupName
	for _, role := range hostRoles {
		name := role + "-" + subject
		err = errors.Join(err, r.onHost.send(ctx, http.MethodPatch, roleBindingPath+name+forcedApply, applyPatch, map[string]any{
			"apiVersion": rbac + "/v1", "kind": "ClusterRoleBinding", "metadata": map[string]any{"name": name},
			"roleRef":  map[string]any{"apiGroup": rbac, "kind": "ClusterRole", "name": role},
			"subjects": []any{map[string]any{"apiGroup": rbac, "kind": subjectKind, "name": subject}},
		}).err)
	}
	return err
}

func (r *run) revoke(ctx context.Context, rotation int64) (err error) {
	for _, role := range hostRoles {
		err = errors.Join(err, r.onHost.delete(ctx, roleBindingPath+role+"-"+hostUser(rotation)))
	}
	return err
}

// storeCredentials writes the Secret. Its precondition keeps a request that has timed out from bringing back older ones.
func (r *run) storeCredentials(ctx context.Context, p *provider) error {
	r.credentials.storing.Lock()
	defer r.credentials.storing.Unlock()
	kubeconfig, err := r.kubeconfigOf(pki.Identity{Name: hostUser(r.credentials.rotations.Load()), Groups: []string{hostGroup(r.credentials.workspaces.Load())}})
	if err != nil {
		return err
	}
	metadata := map[string]any{"name": hostName}
	secret := map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": map[string]any{"kubeconfig": kubeconfig}}
	stored := p.get(ctx, secretsPath+"/"+hostName)
	if stored.err != nil {
		return p.send(ctx, http.MethodPost, secretsPath, jsonType, secret).err
	}
	metadata["resourceVersion"] = stored.object.GetResourceVersion()
	return p.send(ctx, http.MethodPut, secretsPath+"/"+hostName, jsonType, secret).err
}

func (r *run) kubeconfigOf(user pki.Identity) ([]byte, error) {
	pair, err := r.bed.PKI().Client(pki.HostClient, user)
	if err != nil {
		return nil, err
	}
	authority, authorityErr := os.ReadFile(r.bed.PKI().CAFile(pki.Serving))
	certificate, certificateErr := os.ReadFile(pair.CertFile)
	key, keyErr := os.ReadFile(pair.KeyFile)
	if err := errors.Join(authorityErr, certificateErr, keyErr); err != nil {
		return nil, err
	}
	server := fmt.Sprint("https://localhost:", r.bed.Proxies.Host.Port())
	return clientcmd.Write(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{hostName: {Server: server, CertificateAuthorityData: authority}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{hostName: {ClientCertificateData: certificate, ClientKeyData: key}},
		Contexts:       map[string]*clientcmdapi.Context{hostName: {Cluster: hostName, AuthInfo: hostName}},
		CurrentContext: hostName,
	})
}
