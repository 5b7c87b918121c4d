import { withTimeout } from '../../../lib/async/with-timeout.js'
import { fieldsOf, objectsOf, tryParseObject, type Fields } from '../../../lib/data/plain-data.js'
import { dockerJson, dockerRequest, versionPrefix } from '../../../lib/docker/client.js'
import type { DockerEndpoint } from '../../../lib/docker/endpoint.js'
import { MusterError } from '../../../lib/errors.js'
import { readContainer, signalNumber, type Container } from './container.js'

const requestTimeoutMs = 10_000
/** An event repeats all labels of its container. */
const maxEventLength = 4 * 1024 * 1024

export interface ContainerEvent {
  readonly id: string
  readonly action: string
  /** The signal of a `kill` event. */
  readonly signal: number | undefined
  /** In Unix milliseconds, by the engine's clock. Infinity if unknown. */
  readonly at: number
}

/** Actions that change nothing of interest. Each run of a HEALTHCHECK causes three `exec_` events. */
const irrelevant = /^(?:exec|attach|detach|resize|top|copy|archive-path|extract-to-dir|export|commit|create)/

/** The requests that the source makes, in the API version that was negotiated. All end when `signal` aborts. */
export class DockerEngine {
  private constructor(
    readonly endpoint: DockerEndpoint,
    readonly prefix: string,
    readonly signal: AbortSignal,
  ) {}

  static async connect(this: void, endpoint: DockerEndpoint, signal: AbortSignal): Promise<DockerEngine> {
    return new DockerEngine(endpoint, versionPrefix(await get(endpoint, '/version', signal)), signal)
  }

  /** Resolves once the engine has accepted the subscription. */
  async events(): Promise<AsyncIterable<ContainerEvent>> {
    const filters = encodeURIComponent(JSON.stringify({ type: ['container', 'network'] }))
    const response = await dockerRequest(this.endpoint, `${this.prefix}/events?filters=${filters}`, this)
    return readEvents(response.setEncoding('utf8'))
  }

  /** Returns the IDs of the running containers, each with a summary that changes when the container does. */
  async list(): Promise<ReadonlyMap<string, string>> {
    const listed = await get(this.endpoint, `${this.prefix}/containers/json`, this.signal)
    if (!Array.isArray(listed)) throw new Error('the list of containers is not an array')
    return new Map(objectsOf(listed).flatMap(one => (typeof one.Id === 'string' ? [[one.Id, summaryOf(one)]] : [])))
  }

  /** Returns undefined if the container is not running, and null if it does not exist. */
  async inspect(id: string): Promise<Container | undefined | null> {
    const path = `${this.prefix}/containers/${encodeURIComponent(id)}/json`
    try {
      return readContainer(id, await get(this.endpoint, path, this.signal))
    } catch (error) {
      if (error instanceof MusterError && error.status === 404) return null
      throw error
    }
  }
}

const get = (endpoint: DockerEndpoint, path: string, parentSignal: AbortSignal): Promise<unknown> =>
  withTimeout(parentSignal, requestTimeoutMs, signal =>
    dockerJson(endpoint, path, { signal }).catch((error: unknown) => {
      throw signal.aborted ? new Error(`no response within ${requestTimeoutMs / 1000}s`, { cause: error }) : error
    }),
  )

/** Omits the uptime from `Status`, and sorts the ports, whose order varies between requests. */
function summaryOf({ Names, State, Status, Ports, NetworkSettings }: Fields): string {
  const health = typeof Status === 'string' ? /\(.*\)/.exec(Status)?.[0] : undefined
  const ports = objectsOf(Ports).map(port => JSON.stringify(port))
  return JSON.stringify([Names, State, health, ports.sort(), NetworkSettings])
}

async function* readEvents(chunks: AsyncIterable<string>): AsyncIterable<ContainerEvent> {
  let rest = ''
  for await (const chunk of chunks) {
    const lines = chunk.split('\n')
    lines[0] = rest + (lines[0] ?? '')
    rest = lines.pop() ?? ''
    if (rest.length > maxEventLength) throw new Error('an event is too large to be from a Docker engine')
    yield* lines.flatMap(line => eventOf(tryParseObject(line) ?? {}) ?? [])
  }
}

function eventOf({ Type, Action: action, Actor, timeNano }: Fields): ContainerEvent | undefined {
  const { ID, Attributes } = fieldsOf(Actor)
  const { container, signal } = fieldsOf(Attributes)
  // In a network event, Docker's actor is the network and Podman's the container.
  const isAttachment = Type === 'network' && (action === 'connect' || action === 'disconnect')
  const id = isAttachment ? (container ?? ID) : Type === 'container' ? ID : undefined
  if (typeof id !== 'string' || id === '' || typeof action !== 'string' || irrelevant.test(action)) return undefined
  const at = typeof timeNano === 'number' ? timeNano / 1e6 : Infinity
  return { id, action, signal: action === 'kill' ? signalNumber(signal) : undefined, at }
}
