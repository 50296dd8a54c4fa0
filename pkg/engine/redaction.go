package engine

import "go.opendefense.cloud/krop/pkg/message/redact"

// redactorOf knows the Secrets that a plan is made from.
func redactorOf(observed Observed, read ReadResults) *redact.Redactor {
	return redact.Lazy(func(r *redact.Redactor) {
		for _, object := range observed {
			r.AddSecrets(object)
		}
		for _, result := range read {
			r.AddSecrets(result.Objects...)
		}
	})
}
