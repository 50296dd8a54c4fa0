# Each night, a DatabaseBackup for every working Database that asks for one, in all consumers' workspaces.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata:
  name: nightly-backup
spec:
  for: {blueprint: databases}
  when: ${object.spec.backup.enabled && object.status.state == "ACTIVE"}
  schedule: "0 3 * * *"
  timeZone: Europe/Berlin
  concurrencyPolicy: Forbid
  reads:
  - {id: server, child: server, apiVersion: infra.example.org/v1, kind: DatabaseServer, namespace: default}
  # krop appends a hash of the run to the name. The backups stay when their runs leave the history.
  writes:
  - {apiVersion: infra.example.org/v1, kind: DatabaseBackup, namespace: default}
  steps:
  - name: backup
    function: go-templating
    requiredResources: {server: server}
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{- $database := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
          {{- $server := (index .requiredResources "server" "items" 0).resource }}
          apiVersion: infra.example.org/v1
          kind: DatabaseBackup
          metadata:
            name: {{ $database.metadata.name | quote }}
            annotations: { {{ setResourceNameAnnotation "backup" }} }
          spec:
            server: {{ $server.metadata.name | quote }}
            keepDays: {{ $database.spec.backup.keepDays }}
