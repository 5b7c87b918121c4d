import fs from 'node:fs'
import path from 'node:path'
import { etcdVersion, isOlderMinor } from '../../src/store/etcd/supervisor/index.js'
import { run } from './run.js'

export interface EtcdProgram {
  readonly program: string
  readonly version: string
}

/**
 * The etcd on the PATH and one of another minor version, the older first. The other one is `OTHER_ETCD`, or else the
 * package of another Debian release. Undefined when there is none.
 */
export async function twoEtcdVersions(): Promise<readonly [EtcdProgram, EtcdProgram] | undefined> {
  const installed = { program: 'etcd', version: await etcdVersion('etcd') }
  const program =
    process.env.OTHER_ETCD ?? (await fromDebian(isOlderMinor(installed.version, '3.5') ? 'trixie' : 'bookworm'))
  if (program === undefined) return undefined
  const other = { program, version: await etcdVersion(program) }
  return isOlderMinor(installed.version, other.version) ? [installed, other] : [other, installed]
}

/** Returns an etcd of this minor version: the one on the PATH, `OTHER_ETCD`, or the package of a Debian release. */
export async function etcdOfMinor(minor: string): Promise<EtcdProgram | undefined> {
  for (const program of ['etcd', process.env.OTHER_ETCD ?? 'etcd']) {
    const version = await etcdVersion(program)
    if (version.startsWith(`${minor}.`)) return { program, version }
  }
  const suite = debianSuites[minor]
  const program = suite === undefined ? undefined : await fromDebian(suite)
  return program === undefined ? undefined : { program, version: await etcdVersion(program) }
}

const debianSuites: Readonly<Record<string, string>> = { '3.4': 'bookworm', '3.5': 'trixie' }

/** Unpacks a suite's etcd into the cache, once, from this machine's Debian mirror. It uses its own apt state. */
async function fromDebian(suite: string): Promise<string | undefined> {
  const directory = path.resolve('node_modules/.cache/muster', `etcd-${suite}`)
  const program = path.join(directory, 'usr/bin/etcd')
  const script = `
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
    mkdir -p "$1/apt/lists/partial" && cd "$1/apt"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $2 main" > sources.list
    apt() {
      apt-get -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- \\
        -o Dir::State::Lists="$PWD/lists" -o Dir::Cache="$PWD" "$@"
    }
    apt update && apt download etcd-server && dpkg-deb -x etcd-server_*.deb .. && rm -r "$1/apt"`
  if (!fs.existsSync(program)) await run('sh', ['-ec', script, 'sh', directory, suite], { timeout: 300_000 })
  return fs.existsSync(program) ? program : undefined
}
