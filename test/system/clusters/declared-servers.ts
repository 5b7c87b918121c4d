import fs from 'node:fs'
import path from 'node:path'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'

export type Values = Readonly<Record<string, string>>

export const numbered = (count: number, value: string): Values =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${100_000 + i}`, value]))

/** Gives a server a new directory of keys for `app/`, by replacing a link, and declares the query `db`. */
export function release(server: ClusterAgent, files: Values): void {
  const link = path.join(server.conf, '..', 'keys')
  const directory = fs.mkdtempSync(`${link}-`)
  for (const [name, value] of Object.entries(files)) fs.writeFileSync(path.join(directory, name), value)
  fs.symlinkSync(directory, `${link}.new`)
  fs.renameSync(`${link}.new`, link)
  if (fs.existsSync(path.join(server.conf, 'data.json'))) return
  server.write('data.json', {
    kv: [{ prefix: 'app/', directory: link }],
    prepared_queries: [{ name: 'db', service: { service: 'db' } }],
  })
}

export interface Entry {
  readonly Key: string
  readonly Value: string
  readonly ModifyIndex: number
}

/** The keys under `app/`. Equal results mean that nothing was written in between, not even a change and its undoing. */
export const entriesOf = (agent: ClusterAgent): Promise<readonly Entry[]> =>
  until(`${agent.name} reads the keys`, () => agent.get<Entry[]>('/v1/kv/app/?recurse&consistent'))

export const valuesOf = (entries: readonly Entry[]): Values =>
  Object.fromEntries(entries.map(({ Key, Value }) => [Key.slice('app/'.length), atob(Value)]))

/** Waits until the keys under `app/` are `expected`, which must be in key order. */
export async function untilValues(agent: ClusterAgent, expected: Values): Promise<readonly Entry[]> {
  const text = JSON.stringify(expected)
  return until(`${agent.name} has ${text.slice(0, 100)}`, async () => {
    const entries = await entriesOf(agent)
    const found = JSON.stringify(valuesOf(entries))
    if (found !== text) throw new Error(found.slice(0, 100))
    return entries
  })
}

/** The problem appears after three seconds, by when a deletion would have been due. */
export const untilConflict = (server: ClusterAgent, isReported = true): Promise<boolean> =>
  until(`${server.name} reports ${isReported ? 'a' : 'no'} conflict`, async () => {
    const problems = await server.get<{ Code: string; Subject: string }[]>('/v1/agent/problems')
    return problems.some(({ Code, Subject }) => Code === 'declared-conflict' && Subject === 'kv') === isReported
  })

export const writeStatus = async (agent: ClusterAgent, key: string): Promise<number> =>
  (await agent.api(`/v1/kv/app/${key}`, { method: 'PUT', body: 'api' })).status
