import { MusterError, errorCode } from '../../../lib/errors.js'
import { runProcess } from '../../../lib/process/process.js'

/** The first version with learners, which joining a cluster relies on. */
export const minVersion = '3.4'
/** Timeout for `etcd --version`, long enough for a cold disk. */
const versionTimeoutMs = 10_000

/**
 * Returns the version of an etcd executable, e.g. `3.4.23`. Rejects with ETCD_MISSING, ETCD_TOO_OLD, or ETCD_FAILED if
 * the executable is not etcd.
 */
export async function etcdVersion(program: string): Promise<string> {
  const { outcome, output } = await runProcess([program, '--version'], {
    signal: new AbortController().signal,
    timeout: versionTimeoutMs,
    outputMaxSize: 4096,
  })
  const hint = 'install it with "apt-get install etcd-server", or name the program with store.etcd.program'
  if (outcome.type === 'no-start') {
    const missing = errorCode(outcome.error) === 'ENOENT'
    throw new MusterError(
      'ETCD_MISSING',
      missing
        ? `there is no etcd: the program "${program}" is not found`
        : `the etcd program "${program}" cannot be run: ${outcome.error.message}`,
      { hint, cause: outcome.error },
    )
  }
  const found = /etcd Version: v?(\d+\.\d+\.\S+)/.exec(output.text())
  if (found === null) {
    throw new MusterError(
      'ETCD_FAILED',
      `the program "${program}" is not etcd: --version printed ${JSON.stringify(output.text().trim().slice(0, 200))}`,
      { hint },
    )
  }
  const version = found[1] ?? ''
  if (isOlderMinor(version, minVersion)) {
    throw new MusterError(
      'ETCD_TOO_OLD',
      `the etcd program "${program}" is version ${version}; ${minVersion} or later is needed`,
      {
        hint: 'install a release from etcd.io and name it with store.etcd.program; the package of Ubuntu 22.04 is too old',
      },
    )
  }
  return version
}

/** Compares major and minor versions only. False if either string is not a version. */
export function isOlderMinor(version: string, than: string): boolean {
  const rank = (text: string): number => {
    const [, major, minor] = /^(\d+)\.(\d+)/.exec(text) ?? []
    return Number(major) * 1000 + Number(minor)
  }
  return rank(version) < rank(than)
}

/**
 * Returns the minor version of a cluster version that etcd reports or stores, such as `3.5` for `3.5.0`. Undefined
 * while the cluster has not agreed on one, which etcd shows as `not_decided` or `3.0.0`.
 */
export function agreedVersion(text: string | undefined): string | undefined {
  const minor = /^\d+\.\d+/.exec(text ?? '')?.[0]
  return minor === undefined || isOlderMinor(minor, minVersion) ? undefined : minor
}
