#!/bin/sh
# Creates the secrets of muster.yaml. Running it again retains the encryption key and the tokens.
# Needs kubectl and muster. Arguments, such as --context=NAME, are passed to kubectl.
set -eu
umask 077
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/key" "$work/servers" "$work/agents"

uuid() {
  od -An -N16 -tx1 /dev/urandom | tr -d ' \n' | sed -E 's/(.{8})(.{4})(.{4})(.{4})/\1-\2-\3-\4-/'
}

# The template that prints one file of a secret.
file() {
  echo "--output=go-template={{index .data \"$1\" | base64decode}}"
}

set -- --namespace=muster "$@"
existing=$(kubectl "$@" get secrets --output=name)

if ! echo "$existing" | grep -qx secret/muster-key; then
  key=$(muster keygen)
  echo "{ encrypt: '$key' }" > "$work/key/key.json5"
  kubectl "$@" create secret generic muster-key --from-file="$work/key"
fi

if ! echo "$existing" | grep -qx secret/muster-server-tokens; then
  management=$(uuid)
  agent=$(uuid)
  echo "$management" > "$work/servers/management.token"
  echo "$agent" > "$work/servers/agent.token"
  cat > "$work/servers/tokens.json5" << JSON
{ acl: { tokens: {
  initial_management: '$management', agent: '$management', dns: '$agent', config_file_service_registration: '$agent',
} } }
JSON
  kubectl "$@" create secret generic muster-server-tokens --from-file="$work/servers"
fi

# The secret of the client agents is derived from the other two.
settings=$(kubectl "$@" get secret muster-key "$(file key.json5)")
key=$(echo "$settings" | sed -nE "s/.*encrypt[\"']? *: *[\"']([^\"']+).*/\1/p")
if [ -z "$key" ]; then
  echo "key.json5 in the secret muster-key has no encryption key; it must contain { encrypt: 'KEY' }" >&2
  exit 1
fi
join_key=$(echo "$key" | muster keygen -join -)
agent=$(kubectl "$@" get secret muster-server-tokens "$(file agent.token)")
echo "{ encrypt: '$join_key' }" > "$work/agents/key.json5"
echo "{ acl: { tokens: { agent: '$agent', dns: '$agent', config_file_service_registration: '$agent' } } }" \
  > "$work/agents/tokens.json5"
kubectl "$@" create secret generic muster-agent --from-file="$work/agents" --dry-run=client --output=yaml > "$work/yaml"
kubectl "$@" apply --server-side --filename="$work/yaml"
