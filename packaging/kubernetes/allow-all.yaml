# For a cluster that has run without ACLs. While this exists, pods that start allow every request without a token.
# See ../../docs/kubernetes-and-ansible.md.
apiVersion: v1
kind: ConfigMap
metadata: { name: muster-allow-all, namespace: muster }
data:
  # The name sorts last. The agents use no tokens yet, because none exist until a server with ACLs is the leader.
  zz-allow-all.json5: |
    { acl: { default_policy: "allow", tokens: { agent: "", dns: "", config_file_service_registration: "" } } }
