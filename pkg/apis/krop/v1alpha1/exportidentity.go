package v1alpha1

import "errors"

const (
	// ConditionIdentityValid, of a blueprint, is False if its APIExport has an invalid identity, or another one than before
	// (ReasonIdentityChanged). Otherwise it is absent.
	ConditionIdentityValid = "IdentityValid"
	// ReasonIdentityInvalid says that the Secret with the export's identity is missing, or has another key.
	ReasonIdentityInvalid = "IdentityInvalid"
	// AnnotationAcceptIdentity, on a blueprint, holds the hash of a new identity of its APIExport that the provider accepts.
	AnnotationAcceptIdentity = "krop.opendefense.cloud/accept-identity"
)

// ErrIdentityInvalid says that an export is published, but that kcp rejects its identity.
var ErrIdentityInvalid = errors.New("kcp can't verify the identity of the APIExport")
