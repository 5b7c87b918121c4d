import { MusterError } from '../../lib/errors.js'
import { empty, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import { activeResources, takeProfile, type ProfileKind } from '../../lib/telemetry/index.js'
import type { ApiRequest, Operation, Route } from '../route.js'
import { pause } from '../../lib/async/pause.js'
import { badParameter } from '../request/bad-parameter.js'

/**
 * Default and maximum durations in seconds. The heap default is short because Go returns it immediately, and `consul
 * debug` waits for it in each round before requesting the rest.
 */
const defaultSeconds = { cpu: 30, heap: 1, trace: 1 } as const
const maxSeconds = 300

/**
 * `/debug/pprof/*`: profiles of this process, if `enable_debug` is set. They are in V8's format, not Go's; `consul
 * debug` bundles them unchanged.
 */
export const profileRoutes = (deps: RouteDeps): readonly Route[] => [
  profileRoute(deps, 'profile', 'cpu', 'Capture a CPU profile'),
  profileRoute(deps, 'heap', 'heap', 'Capture a heap profile'),
  profileRoute(deps, 'trace', 'trace', 'Capture a trace'),
  route(deps, 'goroutine', { summary: 'List the active resources of the process', handler: () => resources(deps) }),
]

const profileRoute = (deps: RouteDeps, name: string, kind: ProfileKind, summary: string): Route =>
  route(deps, name, {
    summary,
    parameters: { seconds: `Duration in seconds, from 1 to ${maxSeconds}; ${defaultSeconds[kind]} by default.` },
    handler: request => profile(deps, request, kind),
  })

/** HEAD reports whether profiling is enabled without capturing a profile. */
function route(deps: RouteDeps, name: string, fields: Pick<Operation, 'summary' | 'parameters' | 'handler'>): Route {
  const operation: Operation = {
    requires: { resource: 'operator', access: 'read' },
    filtersBy: 'nothing',
    ...fields,
  }
  const handler = (): ApiResponse => {
    requireDebug(deps)
    return empty(200)
  }
  return {
    path: `/debug/pprof/${name}`,
    accepts: 'local',
    whileNotReady: true,
    GET: operation,
    HEAD: { ...operation, handler },
  }
}

function requireDebug({ settings }: RouteDeps): void {
  if (settings().enableDebug) return
  throw new MusterError('HTTP_NO_PROFILES', 'profiling is disabled on this agent', {
    status: 404,
    hint: 'set "enable_debug": true and reload it',
  })
}

/** Node.js has no goroutines; the closest equivalent is the list of active resources. */
function resources(deps: RouteDeps): Promise<ApiResponse> {
  requireDebug(deps)
  return Promise.resolve({
    kind: 'bytes',
    bytes: Buffer.from(activeResources()),
    type: 'text/plain; charset=utf-8',
    status: 200,
    headers: [],
  })
}

async function profile(deps: RouteDeps, request: ApiRequest, kind: ProfileKind): Promise<ApiResponse> {
  requireDebug(deps)
  const { clock, revocations } = deps
  const seconds = readSeconds(request.query.first('seconds'), defaultSeconds[kind])
  const found = await revocations.during(request, ended => takeProfile(kind, () => pause(clock, seconds * 1000, ended)))
  if (request.abortSignal().aborted) return empty(503)
  await deps.callers.refresh(request.caller)
  await request.reauthorize()
  return {
    kind: 'bytes',
    bytes: Buffer.from(JSON.stringify(found)),
    type: 'application/json',
    status: 200,
    headers: [
      'Content-Disposition',
      `attachment; filename="muster.${kind === 'trace' ? 'trace.json' : `${kind}profile`}"`,
    ],
  }
}

function readSeconds(text: string, fallback: number): number {
  if (text === '') return fallback
  const seconds = Number(text)
  if (/^\d+$/.test(text) && seconds >= 1 && seconds <= maxSeconds) return seconds
  throw badParameter(`Invalid seconds: "${text}" is not a whole number from 1 to ${maxSeconds}`)
}
