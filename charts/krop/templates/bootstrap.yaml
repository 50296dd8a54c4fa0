{{- if and .Values.bootstrap.enabled (not .Values.maintenance) }}
# A hook, so that an installation or upgrade fails here if kcp can't be set up. It uses nothing that the chart creates.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "krop.name" . }}-bootstrap
  labels:
    {{- include "krop.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app.kubernetes.io/name: krop-bootstrap
        app.kubernetes.io/instance: {{ .Release.Name }}
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      securityContext:
        {{- include "krop.podSecurity" . | nindent 8 }}
      containers:
        - name: bootstrap
          {{- include "krop.bootstrap" . | trim | nindent 10 }}
          volumeMounts:
            - name: admin
              mountPath: /etc/krop/admin
              readOnly: true
      volumes:
        - name: admin
          secret:
            secretName: {{ .Values.bootstrap.kubeconfigSecret }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
