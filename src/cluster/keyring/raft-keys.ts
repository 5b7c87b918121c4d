import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import type { RpcClient } from '../rpc/index.js'
import { lanAddress } from '../addresses.js'
import { methods } from '../server-messages.js'
import type { ServerInfo } from '../types.js'

interface RaftKeysDeps {
  /** Only the live servers. */
  readonly servers: () => readonly ServerInfo[]
  readonly client: Pick<RpcClient, 'call'>
  readonly clock: Clock
}

/** The time allowed for a rolling restart of etcd on all servers, the poll interval, and the RPC timeout. */
const timingMs = { change: 180_000, poll: 500, call: 5000 }

/**
 * Waits until an `encrypt` key can be removed: until no etcd in the datacenter uses a peer certificate signed by the CA
 * that is derived from the key. A server that lost the key sooner could not authenticate to the others.
 * @param id an EncryptionKey ID
 * @throws MusterError KEYRING_RAFT on timeout
 */
export async function waitUntilRaftDropsKey(id: string, deps: RaftKeysDeps): Promise<void> {
  const { clock } = deps
  const startedAt = clock.monotonic()
  while (!(await isKeyUnused(id, deps))) {
    if (clock.monotonic() - startedAt > timingMs.change)
      throw new MusterError('KEYRING_RAFT', 'its servers have not switched to the primary key yet')
    await pause(clock, timingMs.poll)
  }
}

async function isKeyUnused(key: string, { servers, client }: RaftKeysDeps): Promise<boolean> {
  const keysInUse = await Promise.all(
    servers().map(server =>
      methods.security.call(client, lanAddress(server), {}, { timeout: timingMs.call }).then(
        response => response.current.signingKey,
        // A server that does not respond, or is still starting, may use the key.
        () => key,
      ),
    ),
  )
  return !keysInUse.includes(key)
}
