# Runs three servers, and a client agent on every node, with encryption and ACLs. Pods reach their agent at the node's
# IP, ports 8500 and 8600. Push this release's image to your registry and set its name below. Then run:
#   kubectl apply -f muster.yaml
#   ./create-secrets.sh
# Before you apply this file to an existing cluster, read ../../docs/kubernetes-and-ansible.md.
apiVersion: v1
kind: Namespace
metadata:
  name: muster
  # The agents use the host network and store their data on the node.
  labels: { pod-security.kubernetes.io/enforce: privileged }
---
# Some clusters admit pods with these priority classes only in a namespace that has a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata: { name: muster-critical-pods, namespace: muster }
spec:
  scopeSelector:
    matchExpressions:
      - { scopeName: PriorityClass, operator: In, values: [system-cluster-critical, system-node-critical] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: muster, namespace: muster }
data:
  # You can add service definitions here. Changes take effect as soon as Kubernetes updates the mounted file.
  agent.json5: |
    {
      datacenter: "dc1",
      retry_join: ["muster-servers.muster.svc"],
      retry_interval: "3s",
    }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: muster-acl, namespace: muster }
data:
  acl.json5: |
    { acl: { enabled: true, default_policy: "deny" } }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: muster-join, namespace: muster }
data:
  # With this token, each node's agent enrolls and gets tokens of its own. They are deleted when the node is reaped.
  join-token.hcl: |
    acl {
      declared {
        join_tokens {
          name = "kubernetes-nodes"
          secret_file = "/run/muster/join.token"
          ephemeral = true
        }
      }
    }
---
# Includes servers that are not ready, because they must discover each other before they can become ready.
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
# Node maintenance may evict only one server at a time.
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
  # Three servers tolerate one failure; five tolerate two.
  replicas: 3
  # No server becomes ready until all three are running.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: muster-server } }
  template:
    metadata: { labels: { app: muster-server } }
    spec:
      # A kubelet that is short of memory or disk evicts other pods, regardless of their disruption budget.
      priorityClassName: system-cluster-critical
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
        # With two servers on one node, a node failure would cost the cluster its quorum.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: muster-server } }
      initContainers:
        # The secret of a declared token must be readable only by its owner, and root owns the files of a secret.
        - name: copy-token
          image: muster:0.8.0
          command: [sh, -c, 'busybox install -m 600 /etc/muster/*.token /run/muster']
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: settings, mountPath: /etc/muster }
            - { name: token, mountPath: /run/muster }
      containers:
        - name: muster
          image: muster:0.8.0
          args:
            - agent
            - -server
            - -bootstrap-expect=3
            - -node=$(NAME)
            - -advertise=$(ADDRESS)
            - -client=0.0.0.0
            - -hcl=snapshots{directory="/var/lib/muster/snapshots"}
            - -config-dir=/etc/muster
            - -data-dir=/var/lib/muster
          env:
            - { name: NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ADDRESS, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # For the CLI under kubectl exec.
            - { name: MUSTER_HTTP_TOKEN_FILE, value: /etc/muster/management.token }
          # Keeps the server's sessions and services while its pod is replaced. See the DaemonSet's hook.
          lifecycle:
            preStop:
              exec: { command: [sh, -c, 'kill -USR2 1; sleep 10'] }
          # Probe only that the agent runs: a restart does not restore a leader, and DNS and stale reads work without one.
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
            # Gives a restarted server about 30 seconds to catch up before the next one is restarted or evicted.
            # Before Kubernetes 1.34, minReadySeconds has no such effect with parallel pod management.
            successThreshold: 7
          resources: { requests: { cpu: 250m, memory: 512Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/muster }
            - { name: settings, mountPath: /etc/muster }
            - { name: token, mountPath: /run/muster }
      volumes:
        - { name: token, emptyDir: { medium: Memory } }
        - name: settings
          projected:
            sources:
              - configMap: { name: muster }
              - configMap: { name: muster-acl }
              - configMap: { name: muster-join }
              - secret: { name: muster-key }
              - secret: { name: muster-server-tokens }
              - secret: { name: muster-join }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: muster-agent, namespace: muster, labels: { app: muster-agent } }
spec:
  selector: { matchLabels: { app: muster-agent } }
  template:
    metadata: { labels: { app: muster-agent } }
    spec:
      # Pods reach the agent at their node's IP.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      # Run on every node, including control plane nodes, and stay for as long as any other pod does.
      tolerations: [{ operator: Exists }]
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 990
        runAsGroup: 990
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # The kubelet creates the directory with root as its owner.
        - name: own-data
          image: muster:0.8.0
          command: [busybox, chown, '990:990', /var/lib/muster]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL], add: [CHOWN] }
          volumeMounts: [{ name: data, mountPath: /var/lib/muster }]
      containers:
        - name: muster
          image: muster:0.8.0
          args:
            - agent
            - -node=$(NAME)
            - -advertise=$(ADDRESS)
            - -client=$(ADDRESS)
            # The next pod has this long to pull its image and start. If none starts, the node leaves the cluster.
            - -hcl=restart_grace="1m"
            - -hcl=leave_after_restart_grace=true
            - -hcl=join_token_file="/etc/muster/join.token"
            - -config-dir=/etc/muster
            - -data-dir=/var/lib/muster
          env:
            - { name: NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: ADDRESS, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
            - { name: MUSTER_HTTP_ADDR, value: '[$(ADDRESS)]:8500' }
          # SIGUSR2 stops the agent for a restart, and the hook ends with it. SIGTERM follows the hook, so the hook
          # outlasts the 8 seconds for which the agent tries to notify a server.
          lifecycle:
            preStop:
              exec: { command: [sh, -c, 'kill -USR2 1; sleep 10'] }
          # Otherwise the liveness probe would kill a slow start, again and again.
          startupProbe:
            httpGet: &agentStarted { path: '/v1/agent/ready?level=started', port: 8500 }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: *agentStarted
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
        # Preserves the node's credentials, and the services registered through the API, from one pod to the next.
        - { name: data, hostPath: { path: /var/lib/muster-agent, type: DirectoryOrCreate } }
        - name: settings
          projected:
            sources:
              - configMap: { name: muster }
              - configMap: { name: muster-acl }
              - secret: { name: muster-join }
