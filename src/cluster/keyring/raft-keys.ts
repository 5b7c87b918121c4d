import type { Clock } from '../../common/clock.js'
import { MusterError } from '../../common/errors.js'
import { pause } from '../../common/pause.js'
import type { RpcClient } from '../../rpc/index.js'
import { lanAddress } from '../addresses.js'
import { readServerSecurity } from '../formation/security-messages.js'
import { methods } from '../server-messages.js'
import type { ServerInfo } from '../types.js'

interface RaftKeysParts {
  /** Those that are alive. */
  readonly servers: () => readonly ServerInfo[]
  readonly client: Pick<RpcClient, 'call'>
  readonly clock: Clock
}

/** Milliseconds: how long servers may take to start their etcds again, one after the other, and between two looks. */
const timingMs = { change: 180_000, look: 500, call: 5000 }

/**
 * Waits until no etcd of the datacenter proves itself by a key. A server that lost the key before that could not prove
 * itself to the others any more.
 * @param id see EncryptionKey
 * @throws MusterError KEYRING_RAFT where that takes too long
 */
export async function raftIsWithout(id: string, parts: RaftKeysParts): Promise<void> {
  const { clock } = parts
  const begun = clock.monotonic()
  while (!(await isWithout(id, parts))) {
    if (clock.monotonic() - begun > timingMs.change)
      throw new MusterError('KEYRING_RAFT', 'its servers have not switched to the primary key yet')
    await pause(clock, timingMs.look)
  }
}

async function isWithout(key: string, { servers, client }: RaftKeysParts): Promise<boolean> {
  const proofs = await Promise.all(
    servers().map(server =>
      client.call(lanAddress(server), methods.security, {}, { timeout: timingMs.call }).then(
        answer => readServerSecurity(answer).now.proves,
        // Servers without an etcd have no such call.
        (error: unknown) => (error instanceof MusterError && error.code === 'CLUSTER_UNKNOWN_METHOD' ? '' : key),
      ),
    ),
  )
  return !proofs.includes(key)
}
