import { isOlderMinor } from './version.js'

/**
 * How a member's connections with the others are secured. Keys stand here by their ids, which tell nothing of them.
 */
export interface PeerSecurity {
  /** Whether the others reach it encrypted. It can call those that are reached so in any case, once it has a key. */
  readonly encrypted: boolean
  /** The keys whose servers it trusts. */
  readonly trusts: readonly string[]
  /** The key that its certificate is of; '' for none. */
  readonly proves: string
}

/** Connections without any protection. */
export const inClear: PeerSecurity = { encrypted: false, trusts: [], proves: '' }

/** In etcd's working directory: its certificate and the key of it, in one file, so that both change in one step. */
export const ownFile = 'own.pem'

/**
 * In etcd's working directory: the authorities that it trusts. etcd reads them when it starts and never again, so the
 * name says which keys they are of, and with that its command line does.
 */
export const trustFileOf = (trusts: readonly string[]): string => `trusted-${[...trusts].sort().join('-')}.pem`

/** Whether a file in etcd's directory holds authorities. */
export const isTrustFile = (name: string): boolean => /^trusted-[0-9a-f-]+\.pem$/.test(name)

const trustFlag = '--peer-trusted-ca-file'

/** The flags for this version of etcd; none without a key. */
export const securityArguments = ({ trusts }: PeerSecurity, version: string): readonly string[] =>
  trusts.length === 0
    ? []
    : [
        `--peer-cert-file=${ownFile}`,
        `--peer-key-file=${ownFile}`,
        `${trustFlag}=${trustFileOf(trusts)}`,
        '--peer-client-cert-auth',
        // Who calls may come from another address than it is reached at, through NAT or from a second interface.
        `--${isOlderMinor(version, '3.6') ? 'experimental-' : ''}peer-skip-client-san-verification`,
      ]

/** What an etcd was started with, from its command line. */
export function securityOf(args: readonly string[]): Omit<PeerSecurity, 'proves'> {
  const file = args.find(arg => arg.startsWith(`${trustFlag}=`))?.slice(trustFlag.length + 1) ?? ''
  return {
    encrypted: args.some(arg => arg.startsWith('--initial-advertise-peer-urls=https:')),
    trusts: isTrustFile(file) ? file.slice('trusted-'.length, -'.pem'.length).split('-') : [],
  }
}

/** A command line without all that belongs to it. */
export const withoutSecurity = (args: readonly string[]): readonly string[] =>
  args
    .filter(arg => !/^--(?:peer-|experimental-peer-skip)/.test(arg))
    .map(arg => (/^--[a-z-]+-peer-urls=/.test(arg) ? arg.replaceAll('https://', 'http://') : arg))

export const sameKeys = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every(id => other.includes(id))
