import type { Session } from 'node:inspector'
import { MusterError } from '../errors.js'

/** CPU time, allocation sites of live memory, or an engine event trace. */
export type ProfileKind = 'cpu' | 'heap' | 'trace'

/** V8 inspector commands for each kind. Sampling every 1 ms or every 32 KiB costs a few percent of CPU time. */
const sampled = {
  cpu: { domain: 'Profiler', begin: 'Profiler.start', end: 'Profiler.stop', options: undefined },
  heap: {
    domain: 'HeapProfiler',
    begin: 'HeapProfiler.startSampling',
    end: 'HeapProfiler.stopSampling',
    options: { samplingInterval: 32 * 1024 },
  },
} as const

const running = new Set<ProfileKind>()

/**
 * Profiles this process until `until` settles. Resolves to the JSON of a `.cpuprofile`, `.heapprofile` or trace, which
 * browser developer tools can open.
 * @throws MusterError PROFILE_BUSY if a profile of this kind is already running, since they would share state
 */
export async function takeProfile(kind: ProfileKind, until: () => Promise<void>): Promise<unknown> {
  if (running.has(kind))
    throw new MusterError('PROFILE_BUSY', `a ${kind} profile is already running`, {
      status: 409,
      hint: 'try again when it has finished',
    })
  running.add(kind)
  try {
    // Loaded lazily, since most agents are never profiled.
    const { Session } = await import('node:inspector')
    const session = new Session()
    session.connect()
    try {
      if (kind === 'trace') return await takeTrace(session, until)
      const { domain, begin, end, options } = sampled[kind]
      await post(session, `${domain}.enable`)
      await post(session, begin, options)
      await until()
      return ((await post(session, end)) as { readonly profile: unknown }).profile
    } finally {
      session.disconnect()
    }
  } finally {
    running.delete(kind)
  }
}

/** Maximum events per trace. A busy agent produces tens of thousands per minute. */
const maxEvents = 200_000

/** Records timed V8 and Node.js events: garbage collection, compilation and event loop turns. */
async function takeTrace(session: Session, until: () => Promise<void>): Promise<unknown> {
  const traceEvents: unknown[] = []
  let leftOut = 0
  session.on('NodeTracing.dataCollected', ({ params: { value } }) => {
    for (const event of value) {
      if (traceEvents.length < maxEvents) traceEvents.push(event)
      else leftOut++
    }
  })
  const complete = new Promise<void>(resolve => {
    session.once('NodeTracing.tracingComplete', () => {
      resolve()
    })
  })
  await post(session, 'NodeTracing.start', {
    traceConfig: { includedCategories: ['v8', 'node.perf', 'node.environment'] },
  })
  await until()
  await post(session, 'NodeTracing.stop')
  await complete
  return { traceEvents, otherData: { leftOut } }
}

/** Lists the active resources (sockets, timers, file system requests), one type per line with its count. */
export function activeResources(): string {
  const counts = new Map<string, number>()
  for (const kind of process.getActiveResourcesInfo()) counts.set(kind, (counts.get(kind) ?? 0) + 1)
  const lines = [...counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([kind, count]) => `${count} ${kind}\n`)
  return `active resources of Node.js: total ${[...counts.values()].reduce((sum, count) => sum + count, 0)}\n${lines.join('')}`
}

const post = (session: Session, method: string, parameters: object = {}): Promise<unknown> =>
  new Promise((resolve, reject) => {
    session.post(method, parameters, (error, result) => {
      if (error === null) resolve(result)
      else reject(new Error(`${method}: ${error.message}`))
    })
  })
