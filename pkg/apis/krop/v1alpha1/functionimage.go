package v1alpha1

const (
	// LabelFunction is on the objects that run a Function's image, and on its pods. Its value is the name of these objects.
	LabelFunction = Prefix + "function"
	// FunctionsNamespace is the namespace of a provider's Host in which images run.
	FunctionsNamespace = "krop-functions"
)

// Reasons of the condition Ready of a Function with an image, beside ReasonHostNotReady.
const (
	// ReasonDeployFailed says that the host rejects one of the function's objects, or has another one of that name.
	ReasonDeployFailed = "DeployFailed"
	// ReasonPodsNotReady says that krop waits for the function's pods or load balancer.
	ReasonPodsNotReady = "PodsNotReady"
	// ReasonRuntimeNotAllowed says that spec.runtime asks for more than the host's owner allows now. The pods run with what is allowed.
	ReasonRuntimeNotAllowed = "RuntimeNotAllowed"
)
