package agent

import (
	"context"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

const (
	// protectionWebhook gets only the deletions of protected instances. Unlike other writes, they fail if no agent answers.
	protectionWebhook = api.Name + "-protection"
	// protectionPath can't be secret, since the API server shows it to the user then. So it never leads to the workspace.
	protectionPath = "/deletion-protection"
)

// ensureProtection gives the protection's webhook the server and the APIs of the other one.
func (c *controller) ensureProtection(ctx context.Context, other *admissionregistrationv1.ValidatingWebhook) error {
	configurations := c.typed.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	live, err := configurations.Get(ctx, protectionWebhook, metav1.GetOptions{})
	if err != nil {
		return err
	}
	address, err := addressOf(other.ClientConfig)
	if err != nil {
		return err
	}
	own, wanted := other.DeepCopy(), live.DeepCopy()
	if address.Path = protectionPath; own.ClientConfig.Service != nil {
		own.ClientConfig.Service.Path = &address.Path
	} else {
		own.ClientConfig.URL = new(address.String())
	}
	for i := range own.Rules {
		own.Rules[i].Operations = []admissionregistrationv1.OperationType{admissionregistrationv1.Delete}
	}
	for i := range wanted.Webhooks {
		wanted.Webhooks[i].ClientConfig, wanted.Webhooks[i].Rules = own.ClientConfig, own.Rules
	}
	if !equality.Semantic.DeepEqual(wanted, live) {
		_, err = configurations.Update(ctx, wanted, metav1.UpdateOptions{FieldManager: api.Name})
	}
	return err
}

func (a *agent) answerProtected(ctx context.Context, request *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
	old, err := decode(request.OldObject)
	if err != nil || old == nil {
		return &admissionv1.AdmissionResponse{UID: request.UID, Result: new(apierrors.NewBadRequest("expected the deletion of an instance").Status())}
	}
	kind := instance.Kind{Cluster: a.cluster, Resource: schema.GroupVersionResource(request.Resource)}
	rejection, _ := kind.Admit(ctx, instance.Request{Old: old}) // what needs the workspace is left to the other webhook
	return &admissionv1.AdmissionResponse{UID: request.UID, Allowed: rejection == nil, Result: rejection}
}
