import { unexpected, successful } from '../../api-client/response.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import type { TarFile } from '../../backup/index.js'
import type { ApiClient } from '../api/client.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import type { Io } from '../output/io.js'

/** Maximum profile duration that an agent accepts, in seconds. */
const maxSeconds = 300

const kinds = [
  ['/debug/pprof/profile', 'profile.cpuprofile'],
  ['/debug/pprof/heap', 'heap.heapprofile'],
] as const

/**
 * Captures CPU and heap profiles concurrently for `ms`. Returns undefined if profiling is disabled (`enable_debug`). A
 * profile that fails for another reason is reported and skipped.
 */
async function profiles(client: ApiClient, ms: number, io: Io): Promise<readonly TarFile[] | undefined> {
  const signal = io.interrupted
  const seconds = Math.min(Math.floor(ms / 1000), maxSeconds)
  if (seconds < 1) return []
  let isDisabled = false
  const captured = await Promise.all(
    kinds.map(async ([path, name]): Promise<readonly TarFile[]> => {
      try {
        const response = await client.request('GET', path, { seconds: String(seconds) }, undefined, signal)
        if (response.status === 200) return [{ name, data: Buffer.from(response.body) }]
        if (response.status !== 404) throw unexpected(response)
        isDisabled = true
      } catch (error) {
        if (!(error instanceof MusterError)) throw error
        if (!signal.aborted) io.err(`${name}: ${errorMessage(error)}\n`)
      }
      return []
    }),
  )
  if (isDisabled) io.err('pprof: skipped; profiling requires "enable_debug": true on the agent\n')
  return isDisabled ? undefined : captured.flat()
}

export const targets = ['metrics', 'logs', 'pprof', 'host', 'agent', 'cluster'] as const
export type CaptureTarget = (typeof targets)[number]

/** Durations are in milliseconds. */
export interface CapturePlan {
  readonly targets: readonly CaptureTarget[]
  readonly duration: number
  readonly interval: number
}

/** Maximum size of the log in a bundle, in bytes. */
const maxLog = 64 * 1024 * 1024

/** Data that is captured once: target, API path, and file name in the bundle. */
const staticFiles: readonly (readonly [CaptureTarget, string, string])[] = [
  ['agent', '/v1/agent/self', 'agent.json'],
  ['agent', '/v1/agent/config', 'config.json'],
  ['host', '/v1/agent/host', 'host.json'],
  ['cluster', '/v1/agent/members', 'members.json'],
  ['cluster', '/v1/agent/members?wan=1', 'members-wan.json'],
]

/**
 * Captures a running agent's API responses, periodic metrics and logs, none of which contain secrets. Stops early if
 * the command is interrupted. A part that fails is reported and skipped.
 */
export async function capture(client: ApiClient, plan: CapturePlan, io: Io): Promise<readonly TarFile[]> {
  const signal = io.interrupted
  const files: TarFile[] = []
  const get = async (path: string, name: string): Promise<void> => {
    try {
      const response = successful(await client.request('GET', path, {}, undefined, signal))
      files.push({ name, data: Buffer.from(response.body) })
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof MusterError)) throw error
      io.err(`${name}: ${errorMessage(error)}\n`)
    }
  }
  for (const [target, path, name] of staticFiles) if (plan.targets.includes(target)) await get(path, name)
  await withTimeout(signal, plan.duration, async finished => {
    const deadline = performance.now() + plan.duration
    let isProfiling = plan.targets.includes('pprof')
    const logs = plan.targets.includes('logs') ? logOf(client, finished, io) : undefined
    for (let i = 0; !finished.aborted; i++) {
      const at = String(Math.floor(Date.now() / 1000))
      io.out(`==> Beginning capture interval ${at} (${i})\n`)
      if (plan.targets.includes('metrics')) await get('/v1/agent/metrics', `${at}/metrics.json`)
      if (!isProfiling && !plan.targets.some(target => target === 'metrics' || target === 'logs')) break
      const next = pause(commandClock, plan.interval, finished)
      if (isProfiling) {
        const captured = await profiles(client, Math.min(plan.interval, deadline - performance.now()), io)
        isProfiling = captured !== undefined
        for (const { name, data } of captured ?? []) files.push({ name: `${at}/${name}`, data })
      }
      await next
    }
    if (logs !== undefined) files.push({ name: 'consul.log', data: await logs })
  })
  return files
}

async function logOf(client: ApiClient, finished: AbortSignal, io: Io): Promise<Buffer> {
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
        if (size >= maxLog) io.err(`consul.log: cut at ${maxLog} bytes\n`)
      },
      finished,
    )
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    if (!finished.aborted) io.err(`consul.log: ${errorMessage(error)}\n`)
  }
  return Buffer.concat(chunks)
}
