package histories

// servedData is always wanted, but its last step reads it only through two inputs. drop switches the server off, and after unlist the
// optional bucket is absent.
var servedData = claim("served-NAME") + `
  - id: server
    target: host
    holdsData: false
    includeWhen: ['${!schema.spec.dropped}']
    template:
      apiVersion: operator.example.com/v1
      kind: Database
      metadata: {namespace: default, name: server, annotations: {source: '${data.metadata.name}'}}
  - id: bucket
    target: provider
    externalRef:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: '${profile.data.listed == "true" ? "profile" : "absent"}'}
      optional: true
  - id: last
    target: host
    beforeDeletion: {timeout: 24h}
    template:
      apiVersion: batch/v1
      kind: Job
      metadata: {namespace: default, name: last, annotations: {source: '${server.metadata.annotations.source}', to: '${bucket.metadata.name}'}}`

// servedClaim is the name of the claim that the server of servedData has; empty without a server.
func (o objects) servedClaim() string {
	for _, at := range o.keys(onHost, databases) {
		if source := text(o[at].object, "metadata", "annotations", "source"); source != "" {
			return source
		}
	}
	return ""
}
