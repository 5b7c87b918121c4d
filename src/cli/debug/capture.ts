import { MusterError, errorMessage } from '../../lib/errors.js'
import { limitedSignal } from '../../lib/async/limited-signal.js'
import type { TarFile } from '../../backup/snapshot/index.js'
import { unexpected, type Client } from '../api/client.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'

/** Maximum profile duration that an agent accepts, in seconds. */
const maxSeconds = 300

const kinds = [
  ['/debug/pprof/profile', 'profile.cpuprofile'],
  ['/debug/pprof/heap', 'heap.heapprofile'],
] as const

/**
 * Captures CPU and heap profiles concurrently for `ms`. Returns undefined if profiling is disabled (`enable_debug`). A
 * profile that fails for another reason is reported with `warn` and skipped.
 */
async function profiles(
  client: Client,
  ms: number,
  warn: (text: string) => void,
  signal: AbortSignal,
): Promise<readonly TarFile[] | undefined> {
  const seconds = Math.min(Math.floor(ms / 1000), maxSeconds)
  if (seconds < 1) return []
  let none = false
  const taken = await Promise.all(
    kinds.map(async ([path, name]): Promise<readonly TarFile[]> => {
      try {
        const response = await client.request('GET', path, { seconds: String(seconds) }, undefined, signal)
        if (response.status === 200) return [{ name, data: Buffer.from(response.body) }]
        if (response.status !== 404) throw unexpected(response)
        none = true
      } catch (error) {
        if (!(error instanceof MusterError)) throw error
        if (!signal.aborted) warn(`${name}: ${errorMessage(error)}`)
      }
      return []
    }),
  )
  if (none) warn('pprof: skipped; profiling requires "enable_debug": true on the agent')
  return none ? undefined : taken.flat()
}

export const targets = ['metrics', 'logs', 'pprof', 'host', 'agent', 'cluster'] as const
export type Target = (typeof targets)[number]

/** Durations are in milliseconds. */
export interface CapturePlan {
  readonly targets: readonly Target[]
  readonly duration: number
  readonly interval: number
}

/** Maximum size of the log in a bundle, in bytes. */
const maxLog = 64 * 1024 * 1024

/** Data that is captured once: target, API path, and file name in the bundle. */
const once: readonly (readonly [Target, string, string])[] = [
  ['agent', '/v1/agent/self', 'agent.json'],
  ['agent', '/v1/agent/config', 'config.json'],
  ['host', '/v1/agent/host', 'host.json'],
  ['cluster', '/v1/agent/members', 'members.json'],
  ['cluster', '/v1/agent/members?wan=1', 'members-wan.json'],
]

/**
 * Captures a running agent's API responses, periodic metrics and logs, none of which contain secrets. Stops early if
 * `signal` is aborted. A part that fails is reported with `warn` and skipped.
 */
export async function capture(
  client: Client,
  plan: CapturePlan,
  tell: { say(text: string): void; warn(text: string): void },
  signal: AbortSignal,
): Promise<readonly TarFile[]> {
  const files: TarFile[] = []
  const get = async (path: string, name: string): Promise<void> => {
    try {
      const response = await client.request('GET', path, {}, undefined, signal)
      if (response.status !== 200) throw unexpected(response)
      files.push({ name, data: Buffer.from(response.body) })
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof MusterError)) throw error
      tell.warn(`${name}: ${errorMessage(error)}`)
    }
  }
  for (const [target, path, name] of once) if (plan.targets.includes(target)) await get(path, name)
  const { signal: over, release } = limitedSignal(signal, plan.duration)
  const end = performance.now() + plan.duration
  let profiled = plan.targets.includes('pprof')
  const logs = plan.targets.includes('logs') ? logOf(client, over, tell) : undefined
  for (let i = 0; !over.aborted; i++) {
    const at = String(Math.floor(Date.now() / 1000))
    tell.say(`==> Beginning capture interval ${at} (${i})`)
    if (plan.targets.includes('metrics')) await get('/v1/agent/metrics', `${at}/metrics.json`)
    if (!profiled && !plan.targets.some(target => target === 'metrics' || target === 'logs')) break
    const next = pause(commandClock, plan.interval, over)
    if (profiled) {
      const taken = await profiles(
        client,
        Math.min(plan.interval, end - performance.now()),
        text => {
          tell.warn(text)
        },
        signal,
      )
      profiled = taken !== undefined
      for (const { name, data } of taken ?? []) files.push({ name: `${at}/${name}`, data })
    }
    await next
  }
  if (logs !== undefined) files.push({ name: 'consul.log', data: await logs })
  release()
  return files
}

async function logOf(client: Client, over: AbortSignal, tell: { warn(text: string): void }): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  try {
    await client.stream(
      '/v1/agent/monitor',
      { loglevel: 'debug' },
      text => {
        const room = maxLog - size
        if (room <= 0) return
        const chunk = Buffer.from(text).subarray(0, room)
        chunks.push(chunk)
        size += chunk.length
        if (size >= maxLog) tell.warn(`consul.log: cut at ${maxLog} bytes`)
      },
      over,
    )
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    if (!over.aborted) tell.warn(`consul.log: ${errorMessage(error)}`)
  }
  return Buffer.concat(chunks)
}
