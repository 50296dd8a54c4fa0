package server

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apiserver"
)

func TestAnInvalidLimitOfFunctionsIsNamed(t *testing.T) {
	options := apiserver.NewOptions()
	for limit, isInvalid := range map[string]bool{"2Gi": false, "2GB": true} {
		options.FunctionNamespace, options.FunctionMaxLimits = "functions", map[string]string{"memory": limit}
		if said := fmt.Sprint(Validate(options)); strings.Contains(said, "--function-max-limits") != isInvalid {
			t.Errorf("%s: got %s", limit, said)
		}
	}
}
