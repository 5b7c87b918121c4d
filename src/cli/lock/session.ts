import { jsonOf, successful } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import type { InstanceJson } from '../../model/api/catalog.js'
import { agentIdentity } from '../api/agent-self.js'
import type { ApiClient } from '../api/client.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { sameName } from '../../lib/text/same-name.js'
import { lockDelayMs, responseDeadline, responseTimeout } from './types.js'
import { minimumTtlIn } from '../../model/api/error-texts.js'

/** A session is renewed every half TTL. */
const defaultTimes = { ttlSeconds: 15, lockDelayMs }

/** A session that is renewed until it is closed. `lost` is aborted if the servers invalidate it. */
export interface LockSession {
  readonly id: string
  readonly lost: AbortSignal
  /**
   * Renews the session now. Returns whether the servers did so.
   * @throws MusterError CLI_UNREACHABLE
   */
  readonly renew: (signal: AbortSignal) => Promise<boolean>
  close(): Promise<void>
}

/**
 * Creates a session in the client's datacenter. `behavior` determines whether its keys are released or deleted when it
 * is invalidated. If the servers require a longer TTL, the session gets their minimum.
 * @param signal aborts the creation, so that the command does not wait for an unresponsive agent
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE (also if `signal` is aborted), CLI_NO_SERVER
 */
export async function createSession(
  client: ApiClient,
  name: string,
  behavior: 'release' | 'delete',
  signal: AbortSignal,
  times = defaultTimes,
): Promise<LockSession> {
  const body = {
    Name: name,
    LockDelay: `${times.lockDelayMs}ms`,
    Behavior: behavior,
    ...(await remoteNodeBinding(client, signal)),
  }
  const create = (TTL: string) =>
    client.request('PUT', '/v1/session/create', {}, JSON.stringify({ ...body, TTL }), signal)
  let response = await create(`${times.ttlSeconds}s`)
  const minimum = response.status === 200 ? undefined : minimumTtlIn(response.body)
  if (minimum !== undefined) response = await create(minimum)
  const { ID: id } = jsonOf<{ ID: string }>(response)
  const lost = new AbortController()
  const closing = new AbortController()
  const renew = async (limited: AbortSignal): Promise<boolean> => {
    const { status } = await client.request('PUT', `/v1/session/renew/${id}`, {}, undefined, limited)
    if (status === 404) lost.abort()
    return status === 200
  }
  const renewing = renewUntil(renew, times.ttlSeconds * 500, AbortSignal.any([closing.signal, lost.signal]))
  return {
    id,
    lost: lost.signal,
    renew,
    close: async () => {
      closing.abort()
      await renewing
      successful(await client.request('PUT', `/v1/session/destroy/${id}`, {}, undefined, responseDeadline()))
    },
  }
}

/**
 * Returns the node binding for a session in another datacenter, where the agent's own node is unknown. Binds to a
 * server there, without node checks, because renewals already show that the holder is alive.
 */
async function remoteNodeBinding(
  client: ApiClient,
  signal: AbortSignal,
): Promise<{ readonly Node?: string; readonly NodeChecks?: readonly string[] }> {
  const { datacenter } = client
  if (datacenter === '') return {}
  if (sameName(datacenter, (await agentIdentity(client, signal)).datacenter)) return {}
  const [server] = await client.get<readonly InstanceJson[]>('/v1/health/service/consul', { passing: '' }, signal)
  if (server === undefined) {
    throw new MusterError('CLI_NO_SERVER', `no server of datacenter "${datacenter}" is healthy`, {
      hint: `"muster members -wan" shows its servers`,
    })
  }
  return { Node: server.Node.Node, NodeChecks: [] }
}

/** Retries a failed renewal every second. The session survives if one succeeds within the TTL. */
async function renewUntil(renew: LockSession['renew'], intervalMs: number, ended: AbortSignal): Promise<void> {
  for (let wait = intervalMs; ;) {
    await pause(commandClock, wait, ended)
    if (ended.aborted) return
    try {
      wait = (await withTimeout(ended, responseTimeout, renew)) ? intervalMs : 1000
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      wait = 1000
    }
  }
}
