// Only for the CRDs. Nothing of this module is compiled.
module go.opendefense.cloud/krop/hack/operators

go 1.26.8

require github.com/cloudnative-pg/cloudnative-pg v1.30.2
