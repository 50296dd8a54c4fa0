package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

var vaults = schema.GroupVersionResource{Group: "agent.example.org", Version: "v1", Resource: "vaults"}

const (
	vaultUsers, vaultsPerUser = 3, 5
	// vaultPause is the most time between two writes of a user.
	vaultPause = 600 * time.Millisecond
	// agentIdle is longer than the interval of the agent's checks.
	agentIdle = 12 * time.Second
)

// vaultUser is the only writer of some instances in the cluster, so it knows what they must be.
type vaultUser struct {
	*agentRun
	number, writes int
	// texts are those of the instances that exist, and are not deleted.
	texts map[string]string
	// remotes has the UID in the workspace for each UID in the cluster.
	remotes map[string]types.UID
}

func newVaultUser(r *agentRun, number int) *vaultUser {
	return &vaultUser{agentRun: r, number: number, texts: map[string]string{}, remotes: map[string]types.UID{}}
}

func inDefault(client dynamic.Interface, resource schema.GroupVersionResource) dynamic.ResourceInterface {
	return client.Resource(resource).Namespace(metav1.NamespaceDefault)
}

// write lets its last request finish when it is stopped, so that its result is known.
func (u *vaultUser) write(ctx context.Context, stopped <-chan struct{}, random *rand.Rand) {
	for {
		select {
		case <-stopped:
			return
		case <-time.After(time.Duration(random.Int64N(int64(vaultPause)))):
		}
		name, deletes := fmt.Sprintf("v%d-%d", u.number, random.IntN(vaultsPerUser)), random.IntN(4) == 0
		if _, exists := u.texts[name]; exists {
			if err := u.checkVault(ctx, name); err != nil && !errors.Is(err, errVaultNotReady) && ctx.Err() == nil {
				u.found("%v", err)
			}
		}
		if err := u.change(ctx, name, deletes); err != nil && !apierrors.IsAlreadyExists(err) && ctx.Err() == nil {
			u.found("a valid write of %s was rejected: %v", name, err)
		}
	}
}

func (u *vaultUser) change(ctx context.Context, name string, deletes bool) (err error) {
	u.writes++
	local, text := inDefault(u.inCluster, vaults), fmt.Sprintf("text-%d", u.writes)
	switch _, exists := u.texts[name]; {
	case exists && deletes:
		if err = local.Delete(ctx, name, metav1.DeleteOptions{}); err == nil {
			delete(u.texts, name)
		}
		return err
	case exists:
		_, err = local.Patch(ctx, name, types.MergePatchType, fmt.Appendf(nil, `{"spec": {"text": %q}}`, text), metav1.PatchOptions{})
	default:
		vault := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"text": text}}}
		vault.SetGroupVersionKind(vaults.GroupVersion().WithKind("Vault"))
		vault.SetName(name)
		_, err = local.Create(ctx, vault, metav1.CreateOptions{})
	}
	if err == nil {
		u.texts[name] = text
	}
	return err
}

var errVaultNotReady = errors.New("not ready")

// checkVault checks what must hold at any time: an instance that is ready has its Secret, and it keeps its instance in the workspace.
func (u *vaultUser) checkVault(ctx context.Context, name string) error {
	local, err := inDefault(u.inCluster, vaults).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	observed, _, _ := unstructured.NestedInt64(local.Object, "status", "observedGeneration")
	if err := testbed.ConditionIs(local, "Ready", "True"); err != nil || observed != local.GetGeneration() {
		return errors.Join(errVaultNotReady, fmt.Errorf("%s has generation %d of %d", name, observed, local.GetGeneration()), err)
	}
	for where, client := range map[string]dynamic.Interface{"cluster": u.inCluster, "workspace": u.inSpace} {
		secret, err := inDefault(client, agent.Secrets).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("%s is ready without its Secret in the %s: %w", name, where, err)
		}
		if text, _, _ := unstructured.NestedString(secret.Object, "data", "text"); text != base64.StdEncoding.EncodeToString([]byte(u.texts[name])) {
			return fmt.Errorf("%s is ready with an outdated Secret in the %s", name, where)
		}
		if where == "workspace" {
			if known, uid := u.remotes[string(local.GetUID())], secret.GetUID(); known != "" && known != uid {
				return fmt.Errorf("the data of %s was deleted and created again", name)
			}
			u.remotes[string(local.GetUID())] = secret.GetUID()
		}
	}
	return nil
}

// settleAgent waits until both sides are as the users have left them, and the agents write nothing.
func (r *agentRun) settleAgent(ctx context.Context) (err error) {
	for deadline := time.Now().Add(convergeWithin); time.Now().Before(deadline) && ctx.Err() == nil; waitFor(ctx, time.Second) {
		if err = r.compareSides(ctx); err == nil {
			err = r.checkAgentsIdle(ctx)
		}
		if err == nil {
			writes := 0
			for _, user := range r.users {
				writes += user.writes
			}
			r.say("cluster and workspace agree after %d writes, and the agents are idle", writes)
			_, err = r.bed.Settled(ctx)
			break
		}
	}
	return err
}

func (r *agentRun) compareSides(ctx context.Context) error {
	var wanted []string
	for _, user := range r.users {
		for name := range maps.Keys(user.texts) {
			if err := user.checkVault(ctx, name); err != nil {
				return err
			}
			wanted = append(wanted, name)
		}
	}
	slices.Sort(wanted)
	for where, client := range map[string]dynamic.Interface{"cluster": r.inCluster, "workspace": r.inSpace} {
		for resource, labels := range map[schema.GroupVersionResource]string{vaults: "", agent.Secrets: "vault"} {
			list, err := inDefault(client, resource).List(ctx, metav1.ListOptions{LabelSelector: labels})
			if err != nil {
				return err
			}
			var names []string
			for _, object := range list.Items {
				names = append(names, object.GetName())
			}
			if slices.Sort(names); !slices.Equal(names, wanted) {
				return fmt.Errorf("the %s has the %s %v, and not %v", where, resource.Resource, names, wanted)
			}
		}
	}
	return nil
}

func (r *agentRun) checkAgentsIdle(ctx context.Context) error {
	var writes [2]float64
	for i := range writes {
		waitFor(ctx, time.Duration(i)*agentIdle)
		for _, replica := range r.cluster.Agents {
			count, err := replica.Metric(ctx, "krop_agent_writes_total")
			if err != nil {
				return err
			}
			writes[i] += count
		}
	}
	if writes[0] != writes[1] {
		return fmt.Errorf("the agents have made %.0f writes while nothing happened", writes[1]-writes[0])
	}
	return nil
}
