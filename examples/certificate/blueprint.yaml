# yaml-language-server: $schema=../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: servercertificates
spec:
  schema:
    group: services.example.org
    apiVersion: v1alpha1
    kind: ServerCertificate
    description: A TLS certificate for a domain, delivered with its key in a Secret.
    spec:
      domain: string | required=true
    status:
      notAfter: ${cert.status.notAfter}
      secretName: ${tls.metadata.name}
  resources:
  - id: cert
    target: host
    holdsData: false # cert-manager can issue it again
    unique: [] # two consumers may order one domain; to forbid that, list "spec.dnsNames[*]"
    template:
      apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: {namespace: certificates, name: "${schema.metadata.name}"}
      spec:
        # The Certificate's own name has a hash, so each consumer gets another Secret.
        secretName: ${cert.metadata.name}-tls
        dnsNames: ["${schema.spec.domain}"]
        issuerRef: {kind: ClusterIssuer, name: example-ca}
  - id: issued
    target: host
    externalRef:
      apiVersion: v1
      kind: Secret
      metadata: {namespace: certificates, name: "${cert.spec.secretName}"}
  - id: tls
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-tls"}
      type: kubernetes.io/tls
      data: ${issued.data}
