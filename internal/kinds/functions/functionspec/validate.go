package functionspec

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// CertificatesVariable names the folder with a function's certificates, as Crossplane does.
const CertificatesVariable = "TLS_SERVER_CERTS_DIR"

var repository = regexp.MustCompile(`^[a-zA-Z0-9][-a-zA-Z0-9.]*(:[0-9]+)?(/[a-z0-9]+([-._]+[a-z0-9]+)*)+$`)

// ValidateRuntime checks what the schema can't, whatever the host is.
func ValidateRuntime(spec v1alpha1.FunctionSpec) field.ErrorList {
	settings, at := spec.Runtime, field.NewPath("spec", "runtime")
	if settings == nil {
		return nil
	}
	if spec.Image == "" {
		return field.ErrorList{field.Forbidden(at, "only an image has these settings")}
	}
	_, errs := Policy{}.Resources(settings.Resources, at.Child("resources"))
	if settings.Mirror != "" && !repository.MatchString(settings.Mirror) { // it may be a URL with a password
		errs = append(errs, field.Invalid(at.Child("mirror"), field.OmitValueType{},
			"expected a repository such as registry.example.com/cache/function-kcl, without scheme, tag or digest"))
	}
	for i, variable := range settings.Env {
		if variable.Name == CertificatesVariable {
			errs = append(errs, field.Forbidden(at.Child("env").Index(i).Child("name"), "krop sets "+CertificatesVariable))
		}
	}
	return errs
}

// Image is what the host pulls. A mirror has the same digest, and so the same content.
func Image(spec v1alpha1.FunctionSpec) string {
	if spec.Runtime == nil || spec.Runtime.Mirror == "" {
		return spec.Image
	}
	_, digest, _ := strings.Cut(spec.Image, "@")
	return spec.Runtime.Mirror + "@" + digest
}
