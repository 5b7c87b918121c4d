import fs from 'node:fs'
import path from 'node:path'
import { chunks } from '../../src/lib/data/chunks.js'
import { tryReadFile } from '../../src/lib/fs/try-read-file.js'
import type { ClusterAgent } from './cluster-agent.js'

export const keyNames = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `watched/${at}`)

/** Twenty keys from all parts of a list. */
export const twentyOf = (keys: readonly string[]): readonly string[] =>
  Array.from({ length: 20 }, (_, at) => keys[Math.floor(((at + 1) * keys.length) / 20) - 1] ?? '')

export async function setKeys(url: string, keys: readonly string[], value: string): Promise<void> {
  for (const chunk of chunks(keys, 64)) {
    const body = JSON.stringify(chunk.map(Key => ({ KV: { Verb: 'set', Key, Value: btoa(value) } })))
    const response = await fetch(`${url}/v1/txn`, { method: 'PUT', body })
    const text = await response.text()
    if (!response.ok) throw new Error(text)
  }
}

/** Declares a template that reads each key. Returns a function that counts the keys with a value in its file. */
export function declareTemplate(agent: ClusterAgent, keys: readonly string[]): (value: string) => number {
  const source = path.join(agent.conf, '../keys.ctmpl')
  const destination = path.join(agent.conf, '../keys.txt')
  fs.writeFileSync(source, keys.map(key => `{{ key "${key}" }}\n`).join(''))
  agent.write('template.json', { templates: [{ source, destination }] })
  return value => (tryReadFile(destination) ?? '').split('\n').filter(line => line === value).length
}

/** The number of blocking queries that wait on some agents. */
export async function blockedOn(agents: readonly ClusterAgent[]): Promise<number> {
  const all = await Promise.all(
    agents.map(one => one.get<{ Gauges: { Name: string; Value: number }[] }>('/v1/agent/metrics')),
  )
  return all.reduce(
    (sum, { Gauges }) => sum + (Gauges.find(({ Name }) => Name.endsWith('http.blocked_queries'))?.Value ?? 0),
    0,
  )
}

/** The number of TCP connections that a process has opened to the ports 8300 and 8301. */
export function clusterConnections(pid = 0): number {
  const inodes = new Set(
    fs.readdirSync(`/proc/${pid}/fd`).map(fd => fs.statSync(`/proc/${pid}/fd/${fd}`, { throwIfNoEntry: false })?.ino),
  )
  const sockets = fs
    .readFileSync(`/proc/${pid}/net/tcp`, 'utf8')
    .split('\n')
    .map(line => line.trim().split(/ +/))
  return sockets.filter(fields => /:206[CD]$/.test(fields[2] ?? '') && inodes.has(Number(fields[9]))).length
}
