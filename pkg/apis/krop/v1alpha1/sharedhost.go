package v1alpha1

const (
	// AnnotationOpenTo, on a Namespace of the shared host, lists the providers that may use it, with commas between them. Each is the
	// path or the id of a workspace, or OpenToAll. krop never sets it.
	AnnotationOpenTo = Prefix + "open-to"
	// OpenToAll stands for every provider.
	OpenToAll = "*"
)

// HostExemptions is what an object may use on the shared host, although the administrator has not opened it to the provider. That is
// what it has used before krop had closed namespaces, or where it has taken over a child. Once stored, it never grows.
type HostExemptions struct {
	// namespaces are those in which it reads and writes.
	//
	// +optional
	// +listType=atomic
	Namespaces []string `json:"namespaces,omitempty" description:"The namespaces in which it reads and writes."`
	// lists are the resources that it lists in all namespaces, such as configmaps.
	//
	// +optional
	// +listType=atomic
	Lists []string `json:"lists,omitempty" description:"The resources that it lists in all namespaces."`
}

// SharedHostNamespaces are those that the watch, the reads and the writes name on a host, unless they also name a Host.
func (s *OperationSpec) SharedHostNamespaces() (namespaces []string) {
	add := func(entry OperationKind) {
		if entry.Target == TargetHost && entry.Host == "" && entry.Namespace != "" {
			namespaces = append(namespaces, entry.Namespace)
		}
	}
	if s.Watch != nil {
		add(s.Watch.OperationKind)
	}
	for _, read := range s.Reads {
		add(read.OperationKind)
	}
	for _, write := range s.Writes {
		add(write.OperationKind)
	}
	return namespaces
}
