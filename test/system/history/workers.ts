import http from 'node:http'
import type { Operation } from './checker.js'
import type { Input, Output, Version } from './register.js'
import type { StaleRead } from './stale-reads.js'

/** The history that all clients append to. */
export interface Recording {
  readonly operations: Operation[]
  readonly stale: StaleRead[]
  /** The values of all attempted writes. */
  readonly written: Set<string>
  /** Error counts by message, to show the effect of the faults. */
  readonly errors: Map<string, number>
}

/** The current keys, the sessions to lock with, the random source, and whether to continue. */
export interface Workload {
  keys(): readonly string[]
  readonly sessions: readonly string[]
  readonly random: () => number
  readonly running: () => boolean
}

/** After this time an operation's outcome counts as unknown. */
const timeoutMs = 9_000

/** Errors that guarantee that the operation was not applied. */
const rejectedPattern = /^(No cluster leader|No known Consul servers)/

let valueCount = 0

/** Sends random operations to one agent sequentially, and records each with its result. */
export async function runClient(
  client: string,
  address: string,
  workload: Workload,
  recording: Recording,
): Promise<void> {
  const agent = new http.Agent({ keepAlive: true })
  const seen = new Map<string, number>()
  for (let sequence = 0; workload.running(); sequence++) {
    const key = pick(workload.keys(), workload.random)
    const input = choose(workload, seen.get(key) ?? 0)
    if ('value' in input) recording.written.add(input.value)
    const called = performance.now()
    const result = await send(agent, address, requestOf(key, input, workload.random() < 0.5 ? 'consistent' : ''))
    const returned = performance.now()
    const name = `${client}.${sequence}`
    if (result.kind === 'response') {
      const output = outputOf(input, result)
      if (output !== undefined) {
        if ('read' in output && output.read !== undefined) seen.set(key, output.read.index)
        recording.operations.push({ client: name, key, called, returned, input, output })
        continue
      }
    }
    countError(recording, result.text)
    // An operation that was rejected or never sent had no effect. Any other may have been applied.
    if (result.kind !== 'not-sent' && !rejectedPattern.test(result.text))
      recording.operations.push({ client: name, key, called, input })
    await new Promise(resolve => setTimeout(resolve, 20))
  }
  agent.destroy()
}

/** Sends stale reads to one server and records them. */
export async function runStaleClient(
  client: string,
  address: string,
  workload: Workload,
  recording: Recording,
): Promise<void> {
  const agent = new http.Agent({ keepAlive: true })
  while (workload.running()) {
    const key = pick(workload.keys(), workload.random)
    const called = performance.now()
    const result = await send(agent, address, requestOf(key, { kind: 'get' }, 'stale'))
    const output = result.kind === 'response' ? outputOf({ kind: 'get' }, result) : undefined
    if (result.kind === 'response' && output !== undefined) {
      recording.stale.push({
        client,
        server: address,
        key,
        called,
        returned: performance.now(),
        index: result.index,
        output,
      })
    }
    await new Promise(resolve => setTimeout(resolve, 20))
  }
  agent.destroy()
}

/** Returns one consistent read as an operation, or undefined if it failed. */
export async function readOnce(client: string, address: string, key: string): Promise<Operation | undefined> {
  const called = performance.now()
  const result = await send(undefined, address, requestOf(key, { kind: 'get' }, 'consistent'))
  const output = result.kind === 'response' ? outputOf({ kind: 'get' }, result) : undefined
  return output === undefined
    ? undefined
    : { client, key, called, returned: performance.now(), input: { kind: 'get' }, output }
}

const countError = ({ errors }: Recording, text: string): void => {
  errors.set(text, (errors.get(text) ?? 0) + 1)
}

function pick<T>(list: readonly T[], random: () => number): T {
  const chosen = list[Math.floor(random() * list.length)]
  if (chosen === undefined) throw new Error('nothing to choose from')
  return chosen
}

function choose({ random, sessions }: Workload, index: number): Input {
  const value = `v${++valueCount}`
  const session = pick(sessions, random)
  const roll = random()
  if (roll < 0.4) return { kind: 'get' }
  if (roll < 0.6) return { kind: 'put', value }
  if (roll < 0.8) return { kind: 'cas', index: random() < 0.1 ? 0 : index, value }
  if (roll < 0.84) return { kind: 'delete' }
  if (roll < 0.88) return { kind: 'delete-cas', index: Math.max(1, index) }
  return roll < 0.95 ? { kind: 'acquire', session, value } : { kind: 'release', session, value }
}

interface KvRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  readonly target: string
  readonly body: string
}

function requestOf(key: string, input: Input, mode: string): KvRequest {
  const target = `/v1/kv/${key}`
  switch (input.kind) {
    case 'get':
      return { method: 'GET', target: `${target}?${mode}`, body: '' }
    case 'put':
      return { method: 'PUT', target, body: input.value }
    case 'cas':
      return { method: 'PUT', target: `${target}?cas=${input.index}`, body: input.value }
    case 'delete':
      return { method: 'DELETE', target, body: '' }
    case 'delete-cas':
      return { method: 'DELETE', target: `${target}?cas=${input.index}`, body: '' }
    case 'acquire':
      return { method: 'PUT', target: `${target}?acquire=${input.session}`, body: input.value }
    case 'release':
      return { method: 'PUT', target: `${target}?release=${input.session}`, body: input.value }
  }
}

type RequestResult =
  | { readonly kind: 'response'; readonly status: number; readonly index: number; readonly text: string }
  /** `not-sent`: the connection was refused, so the operation had no effect. `lost`: its outcome is unknown. */
  | { readonly kind: 'not-sent' | 'lost'; readonly text: string }

function send(
  agent: http.Agent | undefined,
  host: string,
  { method, target, body }: KvRequest,
): Promise<RequestResult> {
  return new Promise(resolve => {
    const request = http.request(
      { host, port: 8500, method, path: target, ...(agent === undefined ? {} : { agent }) },
      response => {
        let text = ''
        response.on('data', (chunk: Buffer) => {
          text += chunk.toString()
        })
        response.once('end', () => {
          resolve({
            kind: 'response',
            status: response.statusCode ?? 0,
            index: Number(response.headers['x-consul-index'] ?? 0),
            text,
          })
        })
        response.once('error', error => {
          resolve({ kind: 'lost', text: error.message })
        })
      },
    )
    request.setTimeout(timeoutMs, () => {
      request.destroy(new Error('request timed out'))
    })
    request.once('error', (error: NodeJS.ErrnoException) => {
      resolve({ kind: error.code === 'ECONNREFUSED' ? 'not-sent' : 'lost', text: error.code ?? error.message })
    })
    request.end(body)
  })
}

/** Parses a response; undefined if it is an error. */
function outputOf(
  input: Input,
  { status, text }: { readonly status: number; readonly text: string },
): Output | undefined {
  if (input.kind !== 'get')
    return status === 200 && /^(true|false)\s*$/.test(text) ? { done: text.startsWith('true') } : undefined
  if (status === 404 && text === '') return { read: undefined }
  if (status !== 200) return undefined
  const [found] = JSON.parse(text) as { Value: string | null; ModifyIndex: number; Session?: string }[]
  if (found === undefined) return undefined
  const version: Version = {
    value: Buffer.from(found.Value ?? '', 'base64').toString(),
    index: found.ModifyIndex,
    ...(found.Session === undefined ? {} : { session: found.Session }),
  }
  return { read: version }
}
