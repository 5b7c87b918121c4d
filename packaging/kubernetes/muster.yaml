# Three servers, and an agent on every node that programs there ask at the node's address, ports 8500 and 8600.
# Put the image into your registry and its name below, apply this, and make the key that agents know each other by, which
# they wait for. That image has muster as well.
#   kubectl apply -f muster.yaml
#   kubectl -n muster create secret generic muster-key --from-literal=key.json5="{ encrypt: '$(muster keygen)' }"
# For a new version change the image of the servers first, and that of the agents once `kubectl -n muster rollout status
# statefulset muster-server` has ended. Names in .consul for all pods: see dns/coredns.conf beside this folder.
apiVersion: v1
kind: Namespace
metadata:
  name: muster
  # The agents share their node's network and keep their data on it.
  labels: { pod-security.kubernetes.io/enforce: privileged }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: muster, namespace: muster }
data:
  # Declarations of services may stand here too: a changed file is live as soon as Kubernetes has brought it.
  agent.json5: |
    {
      datacenter: "dc1",
      retry_join: ["muster-servers.muster.svc"],
      retry_interval: "3s",
    }
---
# Names every server, the ones that are not ready too: they have to find each other first.
apiVersion: v1
kind: Service
metadata: { name: muster-servers, namespace: muster }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: muster-server }
  ports: [{ name: cluster, port: 8301 }]
---
apiVersion: v1
kind: Service
metadata: { name: muster, namespace: muster }
spec:
  selector: { app: muster-server }
  ports:
    - { name: http, port: 8500 }
    - { name: dns, port: 53, targetPort: 8600, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: 8600 }
---
# One server at a time may be away for the machines' sake.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: muster-servers, namespace: muster }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: muster-server } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: muster-server, namespace: muster }
spec:
  serviceName: muster-servers
  # Votes are counted among these: three go on without one, five without two.
  replicas: 3
  # The first is not ready before there are three.
  podManagementPolicy: Parallel
  # One that answers again still has to catch up before the next may go.
  minReadySeconds: 30
  selector: { matchLabels: { app: muster-server } }
  template:
    metadata: { labels: { app: muster-server } }
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 990
        runAsGroup: 990
        fsGroup: 990
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        # Two on one machine would fail with it, and take the majority along.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: muster-server } }
      containers:
        - name: muster
          image: muster:0.2.0
          args:
            - agent
            - -server
            - -bootstrap-expect=3
            - -node=$(NAME)
            - -advertise=$(ADDRESS)
            - -client=0.0.0.0
            - -config-dir=/etc/muster
            - -data-dir=/var/lib/muster
          env:
            - { name: NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ADDRESS, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          # Running is all that a restart could mend. Who waits for a leader still answers names and stale reads.
          startupProbe:
            httpGet: &started { path: '/v1/agent/ready?level=started', port: 8500 }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: *started
            periodSeconds: 30
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: '/v1/agent/ready?level=serving', port: 8500 }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: { requests: { cpu: 250m, memory: 512Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/muster }
            - { name: settings, mountPath: /etc/muster }
      volumes:
        - name: settings
          projected: { sources: [{ configMap: { name: muster } }, { secret: { name: muster-key } }] }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: muster-agent, namespace: muster }
spec:
  selector: { matchLabels: { app: muster-agent } }
  template:
    metadata: { labels: { app: muster-agent } }
    spec:
      # Programs find the agent at their node's address. Keep others away from 8500, or switch access control on.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      # On every node, those of the control plane too.
      tolerations: [{ operator: Exists, effect: NoSchedule }]
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 990
        runAsGroup: 990
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # The node makes the folder, as root's.
        - name: own-data
          image: muster:0.2.0
          command: [busybox, chown, '990:990', /var/lib/muster]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL], add: [CHOWN] }
          volumeMounts: [{ name: data, mountPath: /var/lib/muster }]
      containers:
        - name: muster
          image: muster:0.2.0
          args:
            - agent
            - -node=$(NAME)
            - -advertise=$(ADDRESS)
            - -client=$(ADDRESS)
            - -config-dir=/etc/muster
            - -data-dir=/var/lib/muster
          env:
            - { name: NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: ADDRESS, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
            - { name: MUSTER_HTTP_ADDR, value: $(ADDRESS):8500 }
          livenessProbe:
            httpGet: { path: '/v1/agent/ready?level=started', port: 8500 }
            periodSeconds: 30
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: '/v1/agent/ready?level=serving', port: 8500 }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: { requests: { cpu: 50m, memory: 128Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/muster }
            - { name: settings, mountPath: /etc/muster }
      volumes:
        # What programs of the node have registered outlasts the agent's pod.
        - { name: data, hostPath: { path: /var/lib/muster-agent, type: DirectoryOrCreate } }
        - name: settings
          projected: { sources: [{ configMap: { name: muster } }, { secret: { name: muster-key } }] }
