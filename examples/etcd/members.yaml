# Three members of etcd for krop. They need setup.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: krop-etcd}
spec:
  # --initial-cluster and the certificate name each member, so changing only this number adds none.
  replicas: 3
  serviceName: krop-etcd
  # No member is ready without a second one.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app.kubernetes.io/name: krop-etcd}}
  template:
    metadata: {labels: {app.kubernetes.io/name: krop-etcd}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {app.kubernetes.io/name: krop-etcd}}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app.kubernetes.io/name: krop-etcd}}
      containers:
        - name: etcd
          image: gcr.io/etcd-development/etcd:v3.6.18
          command:
            - etcd
            - --name=$(MEMBER)
            - --data-dir=/var/lib/etcd/data
            - --initial-cluster=krop-etcd-0=https://krop-etcd-0.krop-etcd:2380,krop-etcd-1=https://krop-etcd-1.krop-etcd:2380,krop-etcd-2=https://krop-etcd-2.krop-etcd:2380
            - --initial-advertise-peer-urls=https://$(MEMBER).krop-etcd:2380
            - --advertise-client-urls=https://$(MEMBER).krop-etcd:2379
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --client-cert-auth
            - --trusted-ca-file=/etc/etcd/ca.crt
            - --cert-file=/etc/etcd/tls.crt
            - --key-file=/etc/etcd/tls.key
            - --peer-client-cert-auth
            - --peer-cert-allowed-cn=krop-etcd-member
            - --peer-trusted-ca-file=/etc/etcd/ca.crt
            - --peer-cert-file=/etc/etcd/tls.crt
            - --peer-key-file=/etc/etcd/tls.key
            - --quota-backend-bytes=8589934592 # as much as the embedded etcd has
          env:
            - {name: MEMBER, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # For etcdctl in this container.
            - {name: ETCDCTL_ENDPOINTS, value: "https://$(MEMBER).krop-etcd:2379"}
            - {name: ETCDCTL_CACERT, value: /etc/etcd/ca.crt}
            - {name: ETCDCTL_CERT, value: /etc/etcd/tls.crt}
            - {name: ETCDCTL_KEY, value: /etc/etcd/tls.key}
          readinessProbe:
            httpGet: {path: /readyz, port: 2381}
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: {cpu: 100m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: certificate, mountPath: /etc/etcd, readOnly: true}
      volumes:
        - {name: certificate, secret: {secretName: krop-etcd-member}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        # Defragmenting needs room for a copy of the data.
        resources: {requests: {storage: 20Gi}}
