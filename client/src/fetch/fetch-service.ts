import { reasonOf } from '../agent-error.js'
import type { Instance } from '../instance.js'
import { onAbort } from '../on-abort.js'
import { ServiceError } from '../service-error.js'
import { endpointOf, type InstanceList } from './instance-list.js'
import { sendRequest, type Outcome } from './send-request.js'
import type { ServiceRequest } from './service-request.js'
import { toResponse } from './to-response.js'
import type { WatchedService } from './watched-service.js'

/** While there are other instances, an unreachable machine gets time for one lost packet. */
const quickConnectMs = 2000
/** The limit of the global `fetch`. */
const lastConnectMs = 10_000

/**
 * Sends a request to the instances of a service, each at most once, until one responds.
 * @throws ServiceError; AgentError if the instances are unknown; the signal's reason if it is aborted
 */
export async function fetchService(request: ServiceRequest, service: WatchedService): Promise<Response> {
  const { signal, url } = request
  const { list } = service
  await unlessAborted(service.ready(), signal)
  const tried = new Set<string>()
  let rechecked: readonly Instance[] | undefined
  let lastError: ServiceError | undefined
  for (;;) {
    signal?.throwIfAborted()
    const healthy = rechecked ?? list.healthy(performance.now())
    const untried = healthy.filter(instance => instance.port !== 0 && !tried.has(endpointOf(instance)))
    const instance = list.pick(untried, performance.now())
    if (instance === undefined) {
      if (rechecked !== undefined) throw lastError ?? noInstance(url.hostname, healthy)
      rechecked = (await unlessAborted(service.recheck(), signal)) ?? []
      continue
    }
    tried.add(endpointOf(instance))
    const outcome = await attempt(request, instance, untried.length > 1 ? quickConnectMs : lastConnectMs)
    if (outcome.kind === 'response') return respond(request, list, instance, outcome)
    if (outcome.kind === 'body-failed') throw outcome.error
    if (!isCancelled(signal)) list.failed(instance, performance.now())
    signal?.throwIfAborted()
    if (outcome.kind === 'no-response' && !request.isRepeatable)
      throw failure(
        request,
        instance,
        'got no response, and is not repeated because it may have had an effect',
        outcome.error,
      )
    lastError = failure(request, instance, `failed on every instance (${tried.size} tried)`, outcome.error)
  }
}

/** Resolves with undefined as soon as the signal aborts. Other requests may share the work, so it goes on. */
function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const onAborted = (): void => {
      resolve(undefined)
    }
    if (signal?.aborted === true) onAborted()
    work.finally(onAbort(signal, onAborted)).then(resolve, reject)
  })
}

/** A healthy instance may close an idle connection just as it is reused, so that failure does not count. */
async function attempt(request: ServiceRequest, instance: Instance, timeoutMs: number): Promise<Outcome> {
  const outcome = await sendRequest(request, instance, { timeoutMs })
  const mayRepeat = request.isRepeatable && request.signal?.aborted !== true
  if (outcome.kind !== 'no-response' || !outcome.mayBeIdleClose || !mayRepeat) return outcome
  return sendRequest(request, instance, { timeoutMs, isFresh: true })
}

function respond(
  request: ServiceRequest,
  list: InstanceList,
  instance: Instance,
  { message }: Extract<Outcome, { kind: 'response' }>,
): Response {
  const { signal } = request
  const failed = (what: string, cause: unknown): ServiceError => {
    list.failed(instance, performance.now())
    return failure(request, instance, what, cause)
  }
  try {
    return toResponse(request, message, cause =>
      signal?.aborted === true ? signal.reason : failed('got an incomplete or damaged response', cause),
    )
  } catch (cause) {
    message.destroy()
    throw failed('got an invalid response', cause)
  }
}

/** Whether the caller has lost interest. A timeout is different: it shows that the instance hangs. */
const isCancelled = (signal: AbortSignal | undefined): boolean =>
  signal?.aborted === true && (signal.reason as Partial<Error> | null)?.name !== 'TimeoutError'

const failure = ({ method, url }: ServiceRequest, instance: Instance, what: string, cause: unknown): ServiceError =>
  new ServiceError(
    `the ${method} request to ${url.hostname} ${what}: ${instance.id} at ${endpointOf(instance)}: ${reasonOf(cause)}`,
    { cause },
  )

const noInstance = (name: string, instances: readonly Instance[]): ServiceError =>
  new ServiceError(
    instances.length === 0
      ? `the service ${name} has no healthy instance; run "muster explain ${name}" to see why`
      : `no healthy instance of the service ${name} has a port; add "port" to its definition`,
  )
