package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// ownerLabel is set by depots.yaml.
	ownerLabel = "owner"
	withOwner  = "?labelSelector=" + ownerLabel

	archivesPath     = "/apis/operator.example.org/v1/namespaces/default/archives"
	archiveFinalizer = "operator.example.org/contents"
	plantedClaim     = `{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "planted", "labels": {%q: %q}},
		"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`
)

// look plants data wherever there is room for it, and records the data and the secrets that there are.
func (r *dataRun) look(ctx context.Context) error {
	r.looking.Lock()
	defer r.looking.Unlock()
	claims, claimsErr := r.onHost.list(ctx, "/api/v1/persistentvolumeclaims"+withOwner)
	archives, err := r.onHost.list(ctx, archivesPath)
	if err := errors.Join(claimsErr, err); err != nil {
		return err
	}
	data := map[types.UID]datum{}
	for _, each := range slices.Concat(claims, archives) {
		// Claims have a finalizer from the start. An Archive is empty until it has one.
		if each.GetDeletionTimestamp() == nil && len(each.GetFinalizers()) > 0 {
			data[each.GetUID()] = datum{each.GetLabels()[ownerLabel], each.GetNamespace() + "/" + each.GetName()}
		}
	}
	r.outcomes.sawData(data)
	return errors.Join(r.plantClaims(ctx, claims), r.operate(ctx, archives), r.readSecrets(ctx))
}

// plantClaims puts a claim into each composed namespace, as its users would.
func (r *dataRun) plantClaims(ctx context.Context, claims []unstructured.Unstructured) error {
	spaces, err := r.onHost.list(ctx, namespaces+withOwner)
	for _, space := range spaces {
		inside := func(claim unstructured.Unstructured) bool { return claim.GetNamespace() == space.GetName() }
		if space.GetDeletionTimestamp() == nil && !slices.ContainsFunc(claims, inside) {
			claim := json.RawMessage(fmt.Sprintf(plantedClaim, ownerLabel, space.GetLabels()[ownerLabel]))
			err = errors.Join(err, r.onHost.send(ctx, http.MethodPost, namespaces+"/"+space.GetName()+"/persistentvolumeclaims", jsonType, claim).err)
		}
	}
	return err
}

// operate is the operator of Archives: it adds its finalizer, and removes it from those that are deleted.
func (r *dataRun) operate(ctx context.Context, archives []unstructured.Unstructured) (err error) {
	for _, archive := range archives {
		var want []string
		if archive.GetDeletionTimestamp() == nil {
			want = []string{archiveFinalizer}
		}
		if !slices.Equal(archive.GetFinalizers(), want) {
			archive.SetFinalizers(want)
			err = errors.Join(err, r.onHost.send(ctx, http.MethodPut, archivesPath+"/"+archive.GetName()+"?fieldManager=operator", jsonType, &archive).err)
		}
	}
	return err
}

func (r *dataRun) readSecrets(ctx context.Context) error {
	logins, err := r.onHost.list(ctx, secretsPath+withOwner)
	for _, login := range logins {
		r.outcomes.sawPassword(rotation{login.GetLabels()[ownerLabel], login.GetLabels()["rotation"]}, valuesOf(&login)["password"])
	}
	for user, tenant := range r.tenants {
		secrets, listErr := tenant.list(ctx, secretsPath+withOwner)
		err = errors.Join(err, listErr)
		for _, secret := range secrets {
			r.outcomes.sawSecret(user, secret.GetName(), valuesOf(&secret))
		}
	}
	return err
}

func valuesOf(secret *unstructured.Unstructured) map[string]string {
	values, _, _ := unstructured.NestedStringMap(secret.Object, "data")
	return values
}
