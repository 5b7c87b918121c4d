// Notes on why an agent's files are not in effect: invalid files and containers, and overrides through the API.
import path from 'node:path'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { sameName } from '../../lib/text/same-name.js'
import type { SourceJson } from '../../model/api/agent.js'
import type { DiagnosticJson, AgentConfigJson } from '../../model/api/config.js'
import type { ApiClient } from '../api/client.js'
import { overrideText, readOverrides } from '../services/overrides.js'
import { optional } from './optional.js'

export const concurrency = 16
export const remoteTimeoutMs = 5000
const maxErrors = 10

/** A diagnostic of a file, or with `Origin` of a container. */
type DiagnosticSummary = Pick<DiagnosticJson, 'Text' | 'File'> & { readonly Severity: string; readonly Origin?: string }

/** The overridden entries of a service on this agent, and on the agents of `otherNodes`. */
export async function overrideNotes(
  client: ApiClient,
  name: string,
  otherNodes: readonly string[],
): Promise<readonly string[]> {
  const notes = await mapConcurrently([undefined, ...new Set(otherNodes)], concurrency, async node => {
    const overrides = await readOverrides(client, { node }, AbortSignal.timeout(remoteTimeoutMs))
    return overrides.filter(({ Service }) => sameName(Service, name)).map(one => overrideText(one, node))
  })
  return notes.flat()
}

/**
 * Lists the errors in this agent's files and containers that may concern a service: those in the files that declare it
 * or are named after it, and if it has no instance at all, the others too.
 * @param origins the positions of its instances on this agent, such as `conf/web.json:4`
 */
export async function errorNotes(
  client: ApiClient,
  name: string,
  { origins, isAbsent }: { readonly origins: readonly string[]; readonly isAbsent: boolean },
): Promise<readonly string[]> {
  const [config, sources = []] = await Promise.all([
    optional<Partial<AgentConfigJson>>(client, '/v1/agent/config'),
    isAbsent ? optional<readonly SourceJson[]>(client, '/v1/agent/sources') : undefined,
  ])
  const files = new Set(origins.map(origin => origin.replace(/:\d+$/, '')))
  const isRelated = ({ File: file = '' }: DiagnosticSummary): boolean =>
    files.has(file) || sameName(path.parse(file).name, name)
  const all = [...(config?.LastReload?.Diagnostics ?? []), ...sources.flatMap(one => one.Diagnostics)]
  const errors = all.filter(({ Severity }) => Severity === 'error')
  const found = isAbsent ? [...new Set([...all.filter(isRelated), ...errors])] : errors.filter(isRelated)
  const noteOf = ({ Severity, Origin, Text }: DiagnosticSummary): string =>
    isAbsent
      ? `this ${Severity} may be the cause: ${Origin === undefined ? '' : `${Origin} `}${Text}`
      : `the current content of this file is not in effect: ${Text}`
  return [
    ...found.slice(0, maxErrors).map(noteOf),
    ...(found.length > maxErrors ? [`"muster reload" shows ${found.length - maxErrors} more errors`] : []),
    ...sources.flatMap(one => (one.Error === undefined ? [] : `the container engine is unreachable: ${one.Error}`)),
  ]
}

/** Suggests the name of a similar service in the catalog. */
export async function similarNameNotes(client: ApiClient, name: string): Promise<readonly string[]> {
  const catalog = await optional<object>(client, '/v1/catalog/services', { stale: '' })
  const similar = nearest(name, Object.keys(catalog ?? {}))
  return similar === undefined ? [] : [didYouMean(similar)]
}
