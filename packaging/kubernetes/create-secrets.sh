#!/bin/sh
# Creates the secrets of muster.yaml. Running it again creates only those that are missing.
# Needs kubectl and muster. Arguments, such as --context=NAME, are passed to kubectl.
set -eu
umask 077
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/key" "$work/servers" "$work/join"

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
  echo "$management" > "$work/servers/management.token"
  cat > "$work/servers/tokens.json5" << JSON
{ acl: { tokens: {
  initial_management: '$management', agent: '$management',
  dns: '$management', config_file_service_registration: '$management',
} } }
JSON
  kubectl "$@" create secret generic muster-server-tokens --from-file="$work/servers"
fi

if ! echo "$existing" | grep -qx secret/muster-join; then
  settings=$(kubectl "$@" get secret muster-key "$(file key.json5)")
  key=$(echo "$settings" | sed -nE "s/.*encrypt[\"']? *: *[\"']([^\"']+).*/\1/p")
  if [ -z "$key" ]; then
    echo "key.json5 in the secret muster-key has no encryption key; it must contain { encrypt: 'KEY' }" >&2
    exit 1
  fi
  echo "$key" | muster join-token generate - > "$work/join/join.token"
  kubectl "$@" create secret generic muster-join --from-file="$work/join"
fi
