import { tryParseJson } from '../../lib/data/plain-data.js'
import { count } from '../../lib/text/count.js'
import { printable } from '../../lib/text/printable.js'
import type { SourceJson } from '../../model/api/agent.js'
import type { ApiClient } from '../api/client.js'
import type { DoctorResult } from './types.js'

/** Reports whether the agent reaches its container engine, and the containers that it cannot register. */
export async function examineSources(client: ApiClient): Promise<readonly DoctorResult[]> {
  const { status, body } = await client.request('GET', '/v1/agent/sources')
  const sources = status === 200 ? tryParseJson(body) : undefined
  if (!Array.isArray(sources)) return []
  return (sources as readonly SourceJson[]).flatMap(source => [
    engineResult(source),
    ...source.Diagnostics.map(({ Origin, Severity, Text }): DoctorResult => ({
      topic: source.Name,
      state: Severity === 'error' ? 'bad' : 'warning',
      message: printable(`${Origin}: ${Text}`),
    })),
  ])
}

function engineResult({
  Name: topic,
  Endpoint,
  Error: error,
  UnreachableSince = '',
  Services,
}: SourceJson): DoctorResult {
  const services = count(Services, 'service')
  if (error === undefined) return { topic, state: 'good', message: `${services} from the engine at ${Endpoint}` }
  return {
    topic,
    state: 'bad',
    message: printable(
      `the engine at ${Endpoint} is unreachable since ${UnreachableSince}, leaving ${services} as last seen: ${error}`,
    ),
    remedy: error.includes('permission denied')
      ? "add the agent's user to the group of the socket, and restart the agent"
      : 'start the engine, or correct sources.docker.host',
  }
}
