package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"
)

const (
	postgresAPI = "/apis/postgresql.cnpg.io/v1"
	// postgresPoll is short beside what a test waits for, and keeps the host almost idle.
	postgresPoll = time.Second
)

// cluster is what the stand-in knows of CloudNativePG's Cluster.
type cluster struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Instances int `json:"instances"`
		Storage   struct {
			Size string `json:"size"`
		} `json:"storage"`
	} `json:"spec"`
	Status clusterStatus `json:"status"`
}

type clusterStatus struct {
	Phase          string             `json:"phase"`
	Instances      int                `json:"instances"`
	ReadyInstances int                `json:"readyInstances"`
	CurrentPrimary string             `json:"currentPrimary"`
	WriteService   string             `json:"writeService"`
	Conditions     []metav1.Condition `json:"conditions"`
}

// postgresPlayer stands in for CloudNativePG's operator, which needs containers that run. It gives a Cluster a healthy status, the
// Secret NAME-app, and a claim for each instance. The claims go when the Cluster is scaled down or deleted.
type postgresPlayer struct{ host coreclient.CoreV1Interface }

func playCloudNativePG(ctx context.Context, kubeconfig string) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return fmt.Errorf("read %s: %w", kubeconfig, err)
	}
	config.QPS = -1
	host, err := coreclient.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("client of the host: %w", err)
	}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := (postgresPlayer{host}).reconcileAll(ctx); err != nil {
			log.Printf("stand-in for CloudNativePG: %v", err)
		}
	}, postgresPoll)
	return ctx.Err()
}

func (p postgresPlayer) reconcileAll(ctx context.Context) error {
	body, err := p.host.RESTClient().Get().AbsPath(postgresAPI, "clusters").DoRaw(ctx)
	if err != nil {
		return err
	}
	var list struct{ Items []*cluster }
	if err := json.Unmarshal(body, &list); err != nil {
		return err
	}
	for _, c := range list.Items {
		if c.DeletionTimestamp == nil && c.Status.Instances != c.Spec.Instances {
			err = errors.Join(err, p.reconcile(ctx, c))
		}
	}
	return err
}

func (p postgresPlayer) reconcile(ctx context.Context, c *cluster) error {
	if err := errors.Join(p.addSecret(ctx, c), p.scale(ctx, c)); err != nil {
		return fmt.Errorf("%s/%s: %w", c.Namespace, c.Name, err)
	}
	c.Status = clusterStatus{
		Phase: "Cluster in healthy state", Instances: c.Spec.Instances, ReadyInstances: c.Spec.Instances,
		CurrentPrimary: c.instance(1), WriteService: c.service(),
		Conditions: []metav1.Condition{{
			Type: "Ready", Status: metav1.ConditionTrue, Reason: "ClusterIsReady", LastTransitionTime: c.CreationTimestamp,
			Message: "played by krop's test bed: no PostgreSQL runs",
		}},
	}
	patch, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return p.host.RESTClient().Patch(types.MergePatchType).
		AbsPath(postgresAPI, "namespaces", c.Namespace, "clusters", c.Name, "status").Body(patch).Do(ctx).Error()
}

func (p postgresPlayer) addSecret(ctx context.Context, c *cluster) error {
	password := rand.Text()
	_, err := p.host.Secrets(c.Namespace).Create(ctx, &corev1.Secret{
		ObjectMeta: c.owned(c.Name + "-app"),
		Type:       corev1.SecretTypeBasicAuth,
		StringData: map[string]string{
			"host": c.service(), "port": "5432", "dbname": "app", "username": "app", "password": password,
			"uri": "postgresql://app:" + password + "@" + c.service() + "." + c.Namespace + ":5432/app",
		},
	}, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

func (p postgresPlayer) scale(ctx context.Context, c *cluster) error {
	size, err := resource.ParseQuantity(c.Spec.Storage.Size)
	if err != nil {
		return fmt.Errorf("spec.storage.size: %w", err)
	}
	claims, spec := p.host.PersistentVolumeClaims(c.Namespace), corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: size}},
	}
	for number := 1; number <= c.Spec.Instances; number++ {
		claim := &corev1.PersistentVolumeClaim{ObjectMeta: c.owned(c.instance(number)), Spec: spec}
		if _, err := claims.Create(ctx, claim, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	for number := c.Status.Instances; number > c.Spec.Instances; number-- {
		if err := claims.Delete(ctx, c.instance(number), metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}

func (c *cluster) instance(number int) string { return fmt.Sprintf("%s-%d", c.Name, number) }

func (c *cluster) service() string { return c.Name + "-rw" }

func (c *cluster) owned(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: name, Labels: map[string]string{"cnpg.io/cluster": c.Name},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(c, c.GroupVersionKind())},
	}
}
