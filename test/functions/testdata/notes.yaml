# The function reads its template from FOLDER at each call, so a test can change what it answers.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: notes}
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: Note
    spec: {text: string}
    status:
      echo: ${string(pipeline.status.echo)}
  pipeline:
    steps:
    - name: render
      function: notes
      input: {apiVersion: gotemplating.fn.crossplane.io/v1beta1, kind: GoTemplate, ttl: TTL, source: FileSystem, fileSystem: {dirPath: "FOLDER"}}
  resources:
  - id: sheets
    target: host
    produced: {apiVersion: v1, kind: ConfigMap, namespace: default}
  - id: vaults
    target: host
    holdsData: true
    produced: {apiVersion: v1, kind: Secret, namespace: default}
