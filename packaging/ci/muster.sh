#!/bin/sh
# Downloads a muster release once, verifies its checksum and runs it. The GitHub Action and the pre-commit hook run
# this script from a checkout that has no dependencies installed.
#   MUSTER_REPOSITORY   repository with the releases, such as https://github.com/OWNER/muster; default: the origin
#   MUSTER_VERSION      release to run; default: the version of this checkout
set -eu

root=$(cd "$(dirname "$0")/../.." && pwd)
version=${MUSTER_VERSION:-$(sed -n 's/^  "version": "\(.*\)",$/\1/p' "$root/package.json")}
version=${version#v}

case "$(uname -s)-$(uname -m)" in
  Linux-x86_64) platform=linux-x64 ;;
  Linux-aarch64) platform=linux-arm64 ;;
  Darwin-x86_64) platform=darwin-x64 ;;
  Darwin-arm64) platform=darwin-arm64 ;;
  *)
    echo "this script needs Linux or macOS on x64 or arm64, and this is $(uname -sm); install muster-sd with npm instead" >&2
    exit 1
    ;;
esac
name=muster-$version-$platform

# Reads the config file directly, because inside a hook git is pointed at the repository being committed to.
# An SSH origin loses its user and port, which do not apply to HTTPS.
origin() {
  git config --file "$root/.git/config" remote.origin.url | sed -E \
    -e 's#^ssh://([^/]*@)?(\[[^/]*\]|[^:/]*)(:[0-9]*)?/#https://\2/#' \
    -e 's#^[^@:/]*@([^:/]*):/?#https://\1/#' \
    -e 's#/$##; s#\.git$##'
}

# Older versions of macOS have only shasum.
sha256() {
  if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi
}

# Runs in a subshell, so that the trap removes a partial download.
fetch() (
  address=${MUSTER_REPOSITORY:-$(origin)}/releases/download/v$version
  mkdir -p "$root/release"
  work=$(mktemp -d "$root/release/fetch.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  for file in SHA256SUMS "$name.tar.gz"; do
    curl --fail --silent --show-error --location --retry 3 --output "$file" "$address/$file" || {
      echo "$address/$file could not be fetched: is there a release $version?" >&2
      exit 1
    }
  done
  sum=$(sha256 <"$name.tar.gz")
  grep -qxF "${sum%% *}  $name.tar.gz" SHA256SUMS || {
    echo "the checksum of $address/$name.tar.gz is not the one in SHA256SUMS" >&2
    exit 1
  }
  tar -xzf "$name.tar.gz"
  mv "$name" "$root/release/"
)

if [ ! -d "$root/release/$name" ]; then fetch; fi
exec "$root/release/$name/bin/muster" "$@"
