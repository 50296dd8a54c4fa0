{{- if .Values.bootstrap.enabled }}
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
          image: {{ include "krop.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - bootstrap
            - --kubeconfig=/etc/krop/admin/kubeconfig
            - --external-url={{ .Values.externalURL }}
            - --krop-user={{ .Values.kcp.user }}
            {{- with .Values.kcp.workspace }}
            - --workspace={{ . }}
            {{- end }}
            {{- range .Values.bootstrap.bindGroups }}
            - --bind-group={{ . }}
            {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          securityContext:
            {{- include "krop.containerSecurity" . | nindent 12 }}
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
