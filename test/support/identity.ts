import { ClusterIdentity, Keyring, readEncryptionKey, type EncryptionKey } from '../../src/lib/tls/index.js'

/** Values for the `encrypt` setting. */
export const testKeys = {
  one: 'AAECAwQFBgcICQoLDA0ODw==',
  other: 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=',
} as const

/** Creates an agent's cluster TLS identity. `hours` is how far its clock is ahead. */
export function testIdentity({
  keys = [testKeys.one],
  kind = 'server',
  hours = 0,
  ...overrides
}: {
  readonly keys?: readonly string[]
  readonly kind?: 'server' | 'client'
  readonly hours?: number
  readonly verifyIncoming?: boolean
  readonly now?: () => number
} = {}): ClusterIdentity {
  return new ClusterIdentity({
    keyring: new Keyring(keys.map(readEncryptionKey) as [EncryptionKey, ...EncryptionKey[]], () => undefined),
    kind,
    names: { node: 'n1', nodeId: 'a1', datacenter: 'dc1', addresses: ['127.0.0.1'] },
    verifyIncoming: true,
    verifyOutgoing: true,
    now: () => Date.now() + hours * 3_600_000,
    ...overrides,
  })
}
