import type { CatalogReads } from '../../catalog/index.js'
import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'

/** A token that is never created must not prevent backups. */
const maxWaitMs = 20_000
const pollMs = 100

/** Waits for the agent tokens in a server's files. `muster init` creates them just after the server has started. */
export async function waitForOwnTokens(
  catalog: Pick<CatalogReads, 'tokens'>,
  { agent, configFileServiceRegistration, dns }: Settings['acl']['tokens'],
  clock: Clock,
  closed: AbortSignal,
): Promise<void> {
  const isMissing = (secret: string): boolean => secret !== '' && catalog.tokens.withSecret(secret) === undefined
  const deadline = clock.monotonic() + maxWaitMs
  while ([agent, configFileServiceRegistration, dns].some(isMissing) && clock.monotonic() < deadline) {
    await pause(clock, pollMs, closed)
    closed.throwIfAborted()
  }
}
