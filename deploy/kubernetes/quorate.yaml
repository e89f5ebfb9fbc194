# Three members with a disk each. Change the namespace, the image, the sizes; then
#
#   kubectl apply -f deploy/kubernetes/quorate.yaml
#
# Clients inside of the cluster of machines use http://quorate:2379.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: {app: quorate}
spec:
  selector: {app: quorate}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# Gives every member a name that it keeps. A member must be found before it is ready: it cannot be ready before
# it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
  labels: {app: quorate}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: quorate}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
---
# Of three members one may be away for maintenance, never two.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: quorate}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: {app: quorate}
spec:
  serviceName: quorate-peers
  replicas: 3
  # A first start needs the members together.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: {app: quorate}
  template:
    metadata:
      labels: {app: quorate}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "2381"
    spec:
      # Longer than the hand-over and the drain take together.
      terminationGracePeriodSeconds: 30
      # For the service named quorate, Kubernetes would set variables such as QUORATE_PORT, which look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          # Two members on one machine are one failure away from losing the quorum.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: quorate}
      containers:
        - name: quorate
          image: quorate:latest
          imagePullPolicy: IfNotPresent
          # What begins with --initial- founds the cluster; members that have data ignore it. After the first start set
          # --initial-cluster-state=existing, so that a pod with an empty volume joins. To add a member, see
          # docs/operate/deploy.md.
          args:
            - serve
            - --name=$(POD_NAME)
            - --data-dir=/data/member
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).quorate-peers:2380
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD_NAME).quorate-peers:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --initial-cluster=quorate-0=http://quorate-0.quorate-peers:2380,quorate-1=http://quorate-1.quorate-peers:2380,quorate-2=http://quorate-2.quorate-peers:2380
            - --initial-cluster-state=new
            - --initial-cluster-token=quorate
            - --auto-compaction-retention=1
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # Alive is not ready: a member without a quorum must not be restarted for that. The port of the metrics answers from the
          # first moment on, also while a new member waits for the others and while a member reads its log.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop:
              exec:
                # The image has no shell. A member that does not lead has nothing to hand over and says so.
                command: [quorate, move-leader, --away, --endpoints=http://127.0.0.1:2379]
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
