package v1alpha1

import "k8s.io/apimachinery/pkg/util/intstr"

// FunctionRuntime has the settings of a Function's pods.
type FunctionRuntime struct {
	// pullSecretRef names a Secret in this workspace with the key .dockerconfigjson or .dockercfg. krop copies the login for the image to
	// the host.
	//
	// +optional
	PullSecretRef *SecretReference `json:"pullSecretRef,omitempty"`

	// mirror is a repository that replaces that of the image, such as registry.example.com/cache/function-kcl. The digest stays.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Mirror string `json:"mirror,omitempty"`

	// args are the arguments of the image's entry point.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=1024
	// +listType=atomic
	Args []string `json:"args,omitempty"`

	// env has environment variables. For secret values, use the credentials of a step.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +listType=map
	// +listMapKey=name
	Env []FunctionVariable `json:"env,omitempty"`

	// resources are the CPU and memory of each pod. krop's administrator bounds them on the administrator's host.
	//
	// +optional
	Resources *FunctionResources `json:"resources,omitempty"`

	// egress lets the function connect to the networks that the host's owner allows, and to the cluster's DNS. By default, it can open
	// no connection.
	//
	// +optional
	Egress bool `json:"egress,omitempty"`
}

// FunctionVariable is an environment variable. It can't refer to objects of the host, which providers may share.
type FunctionVariable struct {
	// name of the variable.
	//
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z][-._a-zA-Z0-9]*$`
	Name string `json:"name"`

	// value of the variable.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Value string `json:"value,omitempty"`
}

// FunctionResources are the requests and limits of a function's container.
type FunctionResources struct {
	// requests are 50m of CPU and 64Mi of memory by default, or the limits if those are lower.
	//
	// +optional
	Requests *FunctionQuantities `json:"requests,omitempty"`

	// limits are 2 CPUs and 1Gi of memory by default, or the administrator's bounds if those are lower.
	//
	// +optional
	Limits *FunctionQuantities `json:"limits,omitempty"`
}

// FunctionQuantities are amounts of CPU and memory. They are no resource.Quantity, whose decoding takes unbounded time for a large exponent.
type FunctionQuantities struct {
	// cpu is a quantity such as 500m or 2.
	//
	// +optional
	CPU *intstr.IntOrString `json:"cpu,omitempty"`

	// memory is a quantity such as 512Mi.
	//
	// +optional
	Memory *intstr.IntOrString `json:"memory,omitempty"`
}
