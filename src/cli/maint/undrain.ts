import { jsonOf } from '../../api-client/response.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { printable } from '../../lib/text/printable.js'
import type { EndMaintenanceResult } from '../../model/end-maintenance.js'
import type { ApiClient } from '../api/client.js'
import { isTransient } from '../api/is-transient.js'
import type { Io } from '../output/io.js'

const retryMs = 500
/** What the agent may add to the wait for its sync, and some slack. */
const responseMarginMs = 15_000
const maxOutputLength = 200

/**
 * Ends maintenance mode once the checks pass, and waits for the catalog. The agent may still be starting after a
 * reboot, and an application may not have registered its service yet.
 * @throws MusterError CLI_NOT_SERVED
 */
export async function undrain(client: ApiClient, service: string | undefined, waitMs: number, io: Io): Promise<void> {
  const deadline = commandClock.monotonic() + waitMs
  let hasEnded = false
  for (let shown = ''; ;) {
    let obstacle: string
    try {
      const result = await request(client, service, Math.max(1, Math.ceil(deadline - commandClock.monotonic())))
      if (result.State === 'served') return
      hasEnded ||= result.State === 'unsynced'
      obstacle = obstacleOf(result, service)
    } catch (error) {
      if (!isTransient(error)) throw error
      obstacle = errorMessage(error)
    }
    if (deadline - commandClock.monotonic() < retryMs) {
      const state = hasEnded ? 'maintenance mode has ended on this agent' : 'maintenance mode was not ended'
      throw new MusterError('CLI_NOT_SERVED', `${state}: ${obstacle}`)
    }
    if (obstacle !== shown) io.err(`Waiting: ${obstacle}\n`)
    shown = obstacle
    await pause(commandClock, retryMs)
  }
}

async function request(client: ApiClient, service: string | undefined, ms: number): Promise<EndMaintenanceResult> {
  const signal = AbortSignal.timeout(Math.min(ms + responseMarginMs, 2 ** 31 - 1))
  const query = { service, wait: `${ms}ms` }
  const response = await client.request('PUT', '/v1/agent/end-maintenance', query, undefined, signal)
  if (response.status === 404)
    throw new MusterError('CLI_UNSUPPORTED', `the agent at ${client.endpoint} does not support -disable with -wait`, {
      hint: 'maintenance mode is unchanged; end it without -wait, or set -http-addr to a current muster agent',
    })
  return jsonOf<EndMaintenanceResult>(response)
}

function obstacleOf({ State, Checks }: EndMaintenanceResult, service = ''): string {
  if (State === 'unregistered') return `the agent has no service with the ID ${JSON.stringify(service)}`
  if (State === 'unsynced') return 'the catalog does not serve the instance yet; run "muster doctor"'
  return Checks.map(checkText).join('; ') || 'a check that the token may not read has not succeeded'
}

function checkText({ CheckID, Type, Status, Output, Reason }: EndMaintenanceResult['Checks'][number]): string {
  const check = `check ${JSON.stringify(CheckID)}`
  if (Type === 'maintenance') return 'the whole node is in maintenance mode'
  if (Reason === 'latest-run') return `${check} failed in its latest run`
  if (Reason === 'no-result') return `${check} has had no new ${Type === 'ttl' ? 'report' : 'result'}`
  const [line = ''] = Output.trim().split(/[\r\n]/, 1)
  return `${check} is ${Status}${line === '' ? '' : ` (${printable(line.slice(0, maxOutputLength))})`}`
}
