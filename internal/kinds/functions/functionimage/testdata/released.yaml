# What commit a99e00fc writes.
metadata:
  labels:
    krop.opendefense.cloud/consumer-cluster: provider1
    krop.opendefense.cloud/function: fn-templating-0-13-4ed22903d0700732
    krop.opendefense.cloud/provider-cluster: provider1
  name: fn-templating-0-13-4ed22903d0700732
  namespace: functions
spec:
  selector:
    matchLabels:
      krop.opendefense.cloud/function: fn-templating-0-13-4ed22903d0700732
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      annotations:
        krop.opendefense.cloud/certificate: e3b0c44298fc1c14
      labels:
        krop.opendefense.cloud/consumer-cluster: provider1
        krop.opendefense.cloud/function: fn-templating-0-13-4ed22903d0700732
        krop.opendefense.cloud/provider-cluster: provider1
    spec:
      automountServiceAccountToken: false
      containers:
      - env:
        - name: TLS_SERVER_CERTS_DIR
          value: /tls/server
        image: registry.example.org/templating@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
        lifecycle:
          preStop:
            sleep:
              seconds: 10
        name: function
        ports:
        - containerPort: 9443
          name: grpc
          protocol: TCP
        readinessProbe:
          periodSeconds: 2
          tcpSocket:
            port: 9443
        resources:
          limits:
            cpu: "2"
            memory: 1Gi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /tls/server
          name: tls
          readOnly: true
        - mountPath: /tmp
          name: tmp
      enableServiceLinks: false
      securityContext:
        runAsGroup: 2000
        runAsNonRoot: true
        runAsUser: 2000
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - name: tls
        secret:
          items:
          - key: ca.crt
            path: ca.crt
          - key: tls.crt
            path: tls.crt
          - key: tls.key
            path: tls.key
          secretName: fn-templating-0-13-4ed22903d0700732
      - emptyDir:
          sizeLimit: 256Mi
        name: tmp
status: {}
