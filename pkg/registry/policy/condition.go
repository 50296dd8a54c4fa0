package policy

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

func condition(reason, message string) metav1.Condition {
	status := metav1.ConditionFalse
	if reason == v1alpha1.ReasonEnforced {
		status = metav1.ConditionTrue
	}
	return metav1.Condition{Type: v1alpha1.ConditionAdmissionEnforced, Status: status, Reason: reason, Message: message}
}

// hadRules says whether the API had rules when they were last read, also by an earlier process.
func (a *api) hadRules() bool {
	return a.condition.Reason != "" && a.condition.Reason != v1alpha1.ReasonRulesNotReadable
}

// isLasting says whether only the provider can end a failure to read rules.
func isLasting(err error) bool { return apierrors.IsForbidden(err) || errors.Is(err, errTooLarge) }

// conditionOf takes the rules that were last read, nil if none were, and the failure of the last attempt.
func conditionOf(of *api, all *rules, failure error) metav1.Condition {
	switch {
	case isLasting(failure) && all == nil:
		return unreadable(failure, of.hadRules())
	case isLasting(failure):
		return unreadable(failure, all.about(of.resource).count() > 0)
	case all == nil:
		return of.condition
	default:
		return all.about(of.resource).condition(of.isOlder)
	}
}

func unreadable(failure error, hadRules bool) metav1.Condition {
	why := "krop may not read the admission policies and webhooks of this workspace: run krop prepare" + advice.UserFlag(advice.RefusedUser(failure))
	if errors.Is(failure, errTooLarge) {
		why = errTooLarge.Error()
	}
	if hadRules {
		return condition(v1alpha1.ReasonRulesOutdated, why+". Those that krop read last apply; once it restarts, instances can't be written")
	}
	return condition(v1alpha1.ReasonRulesNotReadable, why+". Until then none applies to instances")
}

func (r *rules) condition(isOlder bool) metav1.Condition {
	if r.count() == 0 {
		return metav1.Condition{}
	}
	if refused := r.refusedWebhooks(); len(refused) > 0 {
		effect := "Its failurePolicy decides about writes of instances"
		if isOlder {
			effect = "It is skipped, since the blueprint was created before krop called webhooks"
		}
		return condition(v1alpha1.ReasonWebhookNotAllowed,
			fmt.Sprintf("webhook %q at %q: %v. %s", refused[0].GetName(), addressOf(refused[0].GetClientConfig()), dialer.ErrNotAllowed, effect))
	}
	for _, kind := range r.paramKinds() {
		if problem := r.params[kind].problem; problem != "" {
			return condition(v1alpha1.ReasonParamsNotReadable, problem+". The policy's failurePolicy decides about writes of instances")
		}
	}
	return condition(v1alpha1.ReasonEnforced, "the admission policies and webhooks of this workspace apply to instances")
}
