{{- if and (.Values.backup).enabled (not .Values.backup.volume.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "krop.name" . }}-backups
  labels:
    {{- /* With a name of its own, it stays when somebody deletes krop's data volume by its labels. */}}
    {{- set (include "krop.labels" . | fromYaml) "app.kubernetes.io/name" "krop-backups" | toYaml | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep # delete it yourself
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.volume.storageClassName }}
  storageClassName: {{ . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .Values.backup.volume.size }}
{{- end }}
