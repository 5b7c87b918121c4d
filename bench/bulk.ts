import dgram from 'node:dgram'
import fs from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import packet from 'dns-packet'
import { program } from '../test/support/agent-process.js'
import { writeKeys } from './support/many-keys.js'
import { options } from './support/options.js'
import { quantiles, row } from './support/row.js'
import { withFileServer, type FileServer } from './support/service-files.js'
import { timeUntil } from './support/until.js'

const services = 5000
const keys = 100_000
const rounds = 3
/** Work that an operation leaves behind, such as a sync, counts for this many milliseconds. */
const aftermathMs = 1500

/** Measures the longest silence of DNS during each bulk operation on a single server. */
export async function run(): Promise<void> {
  const ours = await silencesOf(program)
  const peer = options.peer === undefined ? undefined : await silencesOf(options.peer)
  const median = (silences: readonly number[] = []): string => `${quantiles(silences).median.toFixed(0)} ms`
  for (const [label, silences] of ours)
    row('bulk', `DNS is silent while ${label}`, median(silences), peer ? `peer ${median(peer.get(label))}` : '')
}

async function silencesOf(executable: string): Promise<ReadonlyMap<string, readonly number[]>> {
  const silences = new Map<string, number[]>()
  await withFileServer(executable, services, async server => {
    await writeKeys(server.server.url, keys)
    for (let round = 0; round < rounds; round++)
      for (const [label, operation] of operationsOn(server, round))
        silences.set(label, [...(silences.get(label) ?? []), await longestSilence(server, operation)])
  })
  return silences
}

type Operation = readonly [label: string, run: () => Promise<unknown>]

/** The operations leave the keys as they were. */
function operationsOn({ server: { url }, conf }: FileServer, round: number): readonly Operation[] {
  const request = async (method: string, target: string, body?: Blob): Promise<Blob> => {
    const response = await fetch(`${url}/v1/${target}`, { method, ...(body && { body }) })
    if (!response.ok) throw new Error(`${method} ${target}: ${await response.text()}`)
    return response.blob()
  }
  const contains = (target: string, text: string): Promise<number> =>
    timeUntil(async () => (await (await request('GET', target)).text()).includes(text), 200)
  const tag = `round-${round}`
  let snapshot: Blob | undefined
  const rewriteFiles = async (newTag: string): Promise<void> => {
    for (let at = 0; at < services; at++) {
      const file = path.join(conf, `service-${at}.json`)
      await fs.writeFile(file, (await fs.readFile(file, 'utf8')).replace(/bench|(round|reload)-\d+/, newTag))
    }
  }
  const changeFiles = async (): Promise<void> => {
    await rewriteFiles(tag)
    await contains(`catalog/service/service-${services - 1}`, tag)
  }
  const reload = (): Promise<Blob> => request('PUT', 'agent/reload?format=json')
  const reloadChangedFiles = async (): Promise<void> => {
    const setting = path.join(conf, 'manual.json')
    await fs.writeFile(setting, JSON.stringify({ auto_reload_config: false }))
    await reload()
    await rewriteFiles(`reload-${round}`)
    await fs.rm(setting)
    await reload()
  }
  // A changed setting makes the agent compare all of its entries with the catalog.
  const changeSetting = async (): Promise<void> => {
    await fs.writeFile(path.join(conf, 'meta.json'), JSON.stringify({ node_meta: { round: tag } }))
    await contains('catalog/nodes', tag)
  }
  return [
    ['nothing happens', () => sleep(1000)],
    ['a tree is read', () => request('GET', 'kv/bench/?recurse')],
    ['a tree is read with ?pretty', () => request('GET', 'kv/bench/?recurse&pretty')],
    [
      'a transaction reads a tree',
      () => request('PUT', 'txn', new Blob(['[{"KV": {"Verb": "get-tree", "Key": "bench/"}}]'])),
    ],
    ['a tree is listed', () => request('GET', 'kv/bench/?keys')],
    ['the fleet status is read', () => request('GET', 'status/fleet')],
    ['unchanged files are reloaded', () => request('PUT', 'agent/reload')],
    ['all files change', changeFiles],
    ['one reload changes all services', reloadChangedFiles],
    ['a full sync runs', changeSetting],
    ['a snapshot is saved', async () => (snapshot = await request('GET', 'snapshot'))],
    ['a tree is deleted', () => request('DELETE', 'kv/bench/?recurse')],
    ['a snapshot is restored', () => request('PUT', 'snapshot', snapshot)],
  ]
}

/** Sends a query every 5 ms, and returns the longest time between two answers, in ms. */
async function longestSilence({ server }: FileServer, operation: () => Promise<unknown>): Promise<number> {
  const query = packet.encode({ type: 'query', id: 1, questions: [{ type: 'A', name: 'few.service.consul' }] })
  let answeredAt = performance.now()
  let longest = 0
  const socket = dgram.createSocket('udp4').on('message', () => {
    longest = Math.max(longest, performance.now() - answeredAt)
    answeredAt = performance.now()
  })
  const timer = setInterval(() => {
    socket.send(query, 8600, server.address)
  }, 5)
  try {
    await operation()
    await sleep(aftermathMs)
    return Math.max(longest, performance.now() - answeredAt)
  } finally {
    clearInterval(timer)
    socket.close()
  }
}
