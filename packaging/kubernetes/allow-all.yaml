# For a cluster that has run without ACLs. While these exist, pods that start allow every request without a token.
# See ../../docs/upgrade-notes.md.
apiVersion: v1
kind: ConfigMap
metadata: { name: muster-allow-all, namespace: muster }
data:
  # The name sorts last.
  zz-allow-all.json5: |
    { acl: { default_policy: "allow" } }
---
# The servers use no tokens yet, because none exist until a server with ACLs is the leader.
apiVersion: v1
kind: ConfigMap
metadata: { name: muster-no-server-tokens, namespace: muster }
data:
  zz-no-tokens.json5: |
    { acl: { tokens: { agent: "", dns: "", config_file_service_registration: "" } } }
