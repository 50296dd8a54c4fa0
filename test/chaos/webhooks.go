package main

import (
	"context"
	"net"
	"net/http"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	webhooksPath = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
	webhookName  = "chaos.example.org"
	// slowWrite is how long the host then takes for each write. A few levels of children use up the time of a request.
	slowWrite = 6
	// webhookLasts is longer than a request, so that rollouts and last steps meet the fault several times.
	webhookLasts = 25 * time.Second
	// repairPause is between two attempts to remove the webhook, as from a host that is down.
	repairPause = 200 * time.Millisecond
)

// webhookFaults let the host's own API server answer krop's writes with 500, or late. Its reads go on.
func (r *run) webhookFaults() []fault {
	return []fault{r.silentWebhook("the host answers 500", admissionv1.Fail, 1), r.silentWebhook("the host is slow", admissionv1.Ignore, slowWrite)}
}

// silentWebhook is one that takes connections, and never answers.
func (r *run) silentWebhook(name string, policy admissionv1.FailurePolicyType, seconds int32) fault {
	var listener net.Listener
	begin := func(ctx context.Context) {
		var err error
		if listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			r.say("%s: %v", name, err)
			return
		}
		r.onHost.send(ctx, http.MethodPost, webhooksPath, jsonType, webhookAt(listener.Addr(), policy, seconds)) // a host that is down has its own fault
	}
	end := func() {
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(repairPause) {
			if answer := r.onHost.send(context.Background(), http.MethodDelete, webhooksPath+"/"+webhookName, jsonType, nil); answer.missing() {
				break
			}
		}
		if listener != nil {
			_ = listener.Close() // nothing was written to it
		}
	}
	return fault{name, begin, end}
}

func webhookAt(address net.Addr, policy admissionv1.FailurePolicyType, seconds int32) *admissionv1.ValidatingWebhookConfiguration {
	all := []string{"*"}
	return &admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: webhookName},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name: webhookName, AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{URL: new("https://" + address.String())}, FailurePolicy: &policy, TimeoutSeconds: &seconds,
			MatchConditions: []admissionv1.MatchCondition{{Name: "krop", Expression: `request.userInfo.username == "krop"`}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.OperationAll}, Rule: admissionv1.Rule{APIGroups: all, APIVersions: all, Resources: all},
			}},
		}},
	}
}
