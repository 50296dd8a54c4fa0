package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	storageclient "k8s.io/client-go/kubernetes/typed/storage/v1"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	provisionerName = "playground.krop.opendefense.cloud"
	// Kubernetes leaves claims and volumes to the provisioner that these annotations name.
	wantedFrom    = "volume.kubernetes.io/storage-provisioner"
	provisionedBy = "pv.kubernetes.io/provisioned-by"
)

// provisioner creates, grows and deletes volumes that store nothing. Kubernetes binds and releases them.
type provisioner struct {
	host    coreclient.CoreV1Interface
	classes storageclient.StorageClassInterface
}

// simulateVolumes gives a host cluster a default StorageClass, and serves it until stop is called.
func simulateVolumes(ctx context.Context, bed *testbed.Bed) (stop func(), err error) {
	config, err := bed.Config(testbed.Host)
	if err != nil {
		return nil, err
	}
	host, hostErr := coreclient.NewForConfig(config)
	storage, storageErr := storageclient.NewForConfig(config)
	if err := errors.Join(hostErr, storageErr); err != nil {
		return nil, fmt.Errorf("client of the host: %w", err)
	}
	p := provisioner{host, storage.StorageClasses()}
	_, err = p.classes.Create(ctx, &storagev1.StorageClass{
		ObjectMeta:  metav1.ObjectMeta{Name: "standard", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}},
		Provisioner: provisionerName, AllowVolumeExpansion: new(true),
	}, metav1.CreateOptions{})
	if err := unlessOutdated(err); err != nil {
		return nil, fmt.Errorf("create the host's StorageClass: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { p.run(ctx) })
	return func() { cancel(); running.Wait() }, nil
}

func (p provisioner) run(ctx context.Context) {
	var failing bool // a lasting failure is printed once
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := errors.Join(p.serveClaims(ctx), p.deleteReleased(ctx))
		if err != nil && !failing && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "simulating the host's volumes:", err)
		}
		failing = err != nil
	}, time.Second)
}

func (p provisioner) serveClaims(ctx context.Context) error {
	claims, err := p.host.PersistentVolumeClaims(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, claim := range claims.Items {
		switch {
		case claim.Annotations[wantedFrom] != provisionerName || claim.Spec.StorageClassName == nil || claim.DeletionTimestamp != nil:
			continue
		case claim.Spec.VolumeName == "":
			err = errors.Join(err, unlessOutdated(p.provision(ctx, &claim)))
		case claim.Status.Phase == corev1.ClaimBound && claim.Spec.Resources.Requests.Storage().Cmp(*claim.Status.Capacity.Storage()) > 0:
			err = errors.Join(err, unlessOutdated(p.grow(ctx, &claim)))
		}
	}
	return err
}

func (p provisioner) provision(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	class, err := p.classes.Get(ctx, *claim.Spec.StorageClassName, metav1.GetOptions{})
	if err != nil {
		return err
	}
	name := "pvc-" + string(claim.UID)
	_, err = p.host.PersistentVolumes().Create(ctx, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{provisionedBy: provisionerName}},
		Spec: corev1.PersistentVolumeSpec{
			ClaimRef: &corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
			Capacity: claim.Spec.Resources.Requests, AccessModes: claim.Spec.AccessModes, VolumeMode: claim.Spec.VolumeMode,
			StorageClassName: class.Name, PersistentVolumeReclaimPolicy: *class.ReclaimPolicy,
			PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: provisionerName, VolumeHandle: name}},
		},
	}, metav1.CreateOptions{})
	return err
}

func (p provisioner) grow(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	volume, err := p.host.PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		return err
	}
	volume.Spec.Capacity, claim.Status.Capacity = claim.Spec.Resources.Requests, claim.Spec.Resources.Requests
	if _, err := p.host.PersistentVolumes().Update(ctx, volume, metav1.UpdateOptions{}); err != nil {
		return err
	}
	_, err = p.host.PersistentVolumeClaims(claim.Namespace).UpdateStatus(ctx, claim, metav1.UpdateOptions{})
	return err
}

func (p provisioner) deleteReleased(ctx context.Context) error {
	volumes, err := p.host.PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, volume := range volumes.Items {
		if volume.Annotations[provisionedBy] == provisionerName && volume.Status.Phase == corev1.VolumeReleased &&
			volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
			unchanged := metav1.NewRVDeletionPrecondition(volume.ResourceVersion)
			err = errors.Join(err, unlessOutdated(p.host.PersistentVolumes().Delete(ctx, volume.Name, *unchanged)))
		}
	}
	return err
}

// unlessOutdated drops the error of a request that another write has overtaken.
func unlessOutdated(err error) error {
	if apierrors.IsAlreadyExists(err) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
