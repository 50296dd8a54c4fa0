# A patch for members.yaml. Each new member waits for a backup in /backup/krop.db, and starts with that data.
# docs/admin/move-to-an-etcd-cluster.md has the steps. It keeps the backup's revision, so the backup must be of a krop that has not run since.
spec:
  template:
    spec:
      initContainers:
        - name: receive
          image: busybox:1
          # The last pause lets the sender's kubectl exec end before this container does.
          command: [sh, -c, "until [ -e /backup/krop.db ]; do sleep 1; done; sleep 3"]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: backup, mountPath: /backup}
        # It fails if the file is damaged, or if the volume has data.
        - name: restore
          image: gcr.io/etcd-development/etcd:v3.6.18
          command:
            - etcdutl
            - snapshot
            - restore
            - /backup/krop.db
            - --name=$(MEMBER)
            - --data-dir=/var/lib/etcd/data
            - --initial-cluster=krop-etcd-0=https://krop-etcd-0.krop-etcd:2380,krop-etcd-1=https://krop-etcd-1.krop-etcd:2380,krop-etcd-2=https://krop-etcd-2.krop-etcd:2380
            - --initial-advertise-peer-urls=https://$(MEMBER).krop-etcd:2380
          env:
            - {name: MEMBER, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: backup, mountPath: /backup, readOnly: true}
            - {name: data, mountPath: /var/lib/etcd}
      volumes:
        - {name: backup, emptyDir: {}}
