import type { ApiQuery } from '../../api-client/types.js'
import type { OverrideJson } from '../../model/api/agent.js'
import type { ApiClient } from '../api/client.js'
import { localTime } from '../changes/local-time.js'

const maxPrinted = 20

/** The overridden entries that the token may read. Consul reports none. */
export const readOverrides = (
  client: ApiClient,
  query: ApiQuery = {},
  signal?: AbortSignal,
): Promise<readonly OverrideJson[]> =>
  client.get<readonly OverrideJson[]>('/v1/agent/overrides', query, signal).catch(() => [])

/** @param node the node that has the entry, unless that is the agent's own */
export function overrideText({ Kind, ID, Origin, Action, Since }: OverrideJson, node?: string): string {
  const where = node === undefined ? '' : ` on ${node}`
  const time = localTime(Since, new Date())
  return `${Kind} ${JSON.stringify(ID)} (${Origin})${where} is overridden: a client ${Action} it through the API at ${time}; "muster reload"${where} restores it`
}

/** Warnings for standard error; '' without overrides. */
export function overrideWarnings(overrides: readonly OverrideJson[]): string {
  const lines = overrides.slice(0, maxPrinted).map(one => `Warning: ${overrideText(one)}\n`)
  if (overrides.length > maxPrinted)
    lines.push(`and ${overrides.length - maxPrinted} more, which /v1/agent/overrides lists\n`)
  return lines.join('')
}
