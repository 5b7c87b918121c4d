import { isOlderMinor } from '../version.js'

/**
 * The TLS settings of an etcd member's peer connections. A key is an entry of the agent's encryption keyring, and
 * yields a CA. Keys are referenced by ID, which reveals nothing about them.
 */
export interface PeerSecurity {
  /** Whether its own peer URL is https. With a key, it can connect to https peers either way. */
  readonly encrypted: boolean
  /** IDs of the keys whose server certificates it trusts. */
  readonly trustedKeys: readonly string[]
  /** ID of the key that signed its certificate; '' for none. */
  readonly signingKey: string
}

export const plaintextSecurity: PeerSecurity = { encrypted: false, trustedKeys: [], signingKey: '' }

/** The member's certificate and private key in etcd's working directory, in one file so that both change atomically. */
export const memberCertFile = 'own.pem'

/**
 * Returns the name of the trusted CA file in etcd's working directory. etcd reads it only at startup, so the name lists
 * the key IDs, which makes them visible on its command line.
 */
export const trustFileOf = (trustedKeys: readonly string[]): string =>
  `trusted-${[...trustedKeys].sort().join('-')}.pem`

export const isTrustFile = (name: string): boolean => /^trusted-[0-9a-f-]+\.pem$/.test(name)

const trustFlag = '--peer-trusted-ca-file'

/** The flags for this version of etcd; none without a key. */
export const securityArguments = ({ trustedKeys }: PeerSecurity, version: string): readonly string[] =>
  trustedKeys.length === 0
    ? []
    : [
        `--peer-cert-file=${memberCertFile}`,
        `--peer-key-file=${memberCertFile}`,
        `${trustFlag}=${trustFileOf(trustedKeys)}`,
        '--peer-client-cert-auth',
        // A peer may connect from an address other than its advertised one, through NAT or a second interface.
        `--${isOlderMinor(version, '3.6') ? 'experimental-' : ''}peer-skip-client-san-verification`,
      ]

/** Reads the TLS settings from an etcd command line. */
export function securityOf(args: readonly string[]): Omit<PeerSecurity, 'signingKey'> {
  const file = args.find(arg => arg.startsWith(`${trustFlag}=`))?.slice(trustFlag.length + 1) ?? ''
  return {
    encrypted: args.some(arg => arg.startsWith('--initial-advertise-peer-urls=https:')),
    trustedKeys: isTrustFile(file) ? file.slice('trusted-'.length, -'.pem'.length).split('-') : [],
  }
}

/** Returns a command line without its TLS settings. */
export const withoutSecurity = (args: readonly string[]): readonly string[] =>
  args
    .filter(arg => !/^--(?:peer-|experimental-peer-skip)/.test(arg))
    .map(arg => (/^--[a-z-]+-peer-urls=/.test(arg) ? arg.replaceAll('https://', 'http://') : arg))

export const sameKeys = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every(id => other.includes(id))
