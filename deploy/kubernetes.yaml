# Three nodes in Kubernetes. Set NATS_URL below, and apply it with: kubectl apply -f deploy/kubernetes.yaml
# Credentials and certificates come from two Secrets: see "Kubernetes" in docs/operations/OPERATIONS.md.
# A later change reaches the pods only through: sh deploy/kubernetes-update.sh NAMESPACE
# Create ensembles with "quorate cluster create-ensemble NAME --replicas 3". They spread over the pods by themselves.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  # Nodes talk over NATS. This is for Prometheus only.
  clusterIP: None
  # The metrics of a node matter most while it is not ready.
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: metrics, port: 9464 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  # To grow the cluster, raise this and leave QUORATE_MEMBERS as it is. Before you lower it, call "quorate cluster remove".
  # Afterwards, delete the volume claims of the removed pods.
  replicas: 3
  # No node is ready without a quorum, so ordered starts would block the first start, and each start after a full outage.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate deletes a pod even while another is down, and ignores the disruption budget. Evictions respect it.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9464"
    spec:
      # The node hands its leaderships over before it ends.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: quorate }
      containers:
        - name: node
          image: quorate
          # For an image without a tag, the default is Always, which never uses one that was built or loaded locally.
          # A machine keeps the image that it has, so give each new build a tag of its own.
          imagePullPolicy: IfNotPresent
          env:
            - name: QUORATE_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: QUORATE_CLUSTER, value: shop }
            - { name: QUORATE_MEMBERS, value: "quorate-0,quorate-1,quorate-2" }
            # Enable this line if you use access rules. A node that knows none then refuses all users.
            # - { name: QUORATE_SET, value: requireAccessRules=true }
            # Name every NATS server, so that a node starts and reconnects while one of them is down.
            - name: NATS_URL
              value: "nats://nats-0.nats-headless:4222,nats://nats-1.nats-headless:4222,nats://nats-2.nats-headless:4222"
            # Without the Secret "quorate-login", the node connects without a login.
            - name: NATS_USER
              valueFrom:
                secretKeyRef: { name: quorate-login, key: user, optional: true }
            - name: NATS_PASSWORD
              valueFrom:
                secretKeyRef: { name: quorate-login, key: password, optional: true }
            # Enable the lines for the files that the Secret "quorate-files" has. NATS_CA makes TLS mandatory.
            # - { name: NATS_CA, value: /etc/quorate/ca.crt }
            # - { name: NATS_CERT, value: /etc/quorate/tls.crt }
            # - { name: NATS_KEY, value: /etc/quorate/tls.key }
            # - { name: NATS_CREDS, value: /etc/quorate/nodes.creds }
          ports:
            - { name: metrics, containerPort: 9464 }
          livenessProbe:
            httpGet: { path: /live, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            # The disruption budget counts ready pods, so it must learn of a failure quickly.
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            # A mount with subPath would never get a renewed certificate.
            - { name: files, mountPath: /etc/quorate, readOnly: true }
            # Commands that run in the pod, such as backup, restore and verify, keep temporary files here.
            - { name: tmp, mountPath: /tmp }
      volumes:
        # It is on the machine's disk, because a file can be as large as an ensemble and must not count as the node's memory.
        - { name: tmp, emptyDir: {} }
        # The mode 288 is 0440 in octal. The node reads the files through the pod's fsGroup.
        - name: files
          secret: { secretName: quorate-files, optional: true, defaultMode: 288 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
