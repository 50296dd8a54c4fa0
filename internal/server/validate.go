package server

import (
	"go.opendefense.cloud/krop/internal/kinds/functions/functionspec"
	"go.opendefense.cloud/krop/pkg/apiserver"
)

// Validate checks all options, also those of the kinds that the core does not know.
func Validate(options *apiserver.Options) []error {
	errs := options.Validate()
	if _, err := functionspec.ParsePolicy(options.FunctionEgress, options.FunctionMaxRequests, options.FunctionMaxLimits); err != nil {
		errs = append(errs, err)
	}
	return errs
}
