import { constants } from 'node:os'
import { fieldsOf, objectsOf, type Fields } from '../../../lib/data/plain-data.js'
import { text } from '../../../lib/json/lenient.js'

/** A port inside a container, and where the engine publishes it on the host. */
export interface ContainerPort {
  readonly port: number
  readonly protocol: string
  readonly bindings: readonly { readonly address: string; readonly port: number }[]
}

/** A container's addresses in one network; '' for none. */
export interface Attachment {
  readonly network: string
  readonly ipv4: string
  readonly ipv6: string
}

/** The state of a HEALTHCHECK. */
interface HealthcheckState {
  readonly status: string
  readonly output: string
  /** The last runs, oldest first, with their start in Unix milliseconds. Some may precede the container's start. */
  readonly probes: readonly { readonly at: number; readonly hasPassed: boolean }[]
  /** Consecutive failures that make it unhealthy. */
  readonly retries: number
}

/** What the agent retains of a running container. It is the same for all engines and API versions. */
export interface Container {
  readonly id: string
  readonly name: string
  readonly image: string
  /** Only those that can declare something. The others may hold secrets. Only a `SERVICE_*` value can be empty. */
  readonly labels: Readonly<Record<string, string>>
  readonly variables: Readonly<Record<string, string>>
  /** Created by `docker compose run`, with the labels of its service. */
  readonly isOneOff: boolean
  /** `host`, `container:ID`, or the name of a network. */
  readonly networkMode: string
  readonly attachments: readonly Attachment[]
  /** In ascending order, TCP first. */
  readonly ports: readonly ContainerPort[]
  readonly state: 'running' | 'paused' | 'stopping'
  /** Undefined without a HEALTHCHECK. */
  readonly health: HealthcheckState | undefined
  /** In Unix milliseconds, by the engine's clock; 0 if unknown. */
  readonly startedAt: number
  readonly stopSignal: number
  /** How long the engine waits after the stop signal, in milliseconds. */
  readonly stopTimeout: number
}

export const composeServiceLabel = 'com.docker.compose.service'

/** The ID or name of the container whose network namespace this one uses. */
export const networkOwnerOf = ({ networkMode }: Pick<Container, 'networkMode'>): string | undefined =>
  /^container:(.+)/.exec(networkMode)?.[1]

const timeOf = (value: unknown): number => Math.max(Date.parse(text(value)) || 0, 0)

/** Reads the response to an inspect request. Returns undefined unless the container has a process. */
export function readContainer(id: string, inspected: unknown): Container | undefined {
  const { Name, Config, HostConfig, NetworkSettings, State } = fieldsOf(inspected)
  const config = fieldsOf(Config)
  const network = fieldsOf(NetworkSettings)
  const state = fieldsOf(State)
  const status = state.Paused === true ? 'paused' : (state.Status ?? (state.Running === true && 'running'))
  if (status !== 'running' && status !== 'paused' && status !== 'stopping') return undefined
  const variables = (Array.isArray(config.Env) ? config.Env : []).map(line => text(line).split(/=(.*)/s, 2))
  const networkMode = text(fieldsOf(HostConfig).NetworkMode)
  const exposed = fieldsOf(config.ExposedPorts)
  // Podman also lists the ports of the container or pod whose network this one uses.
  const bound = Object.entries(fieldsOf(network.Ports)).filter(
    ([port]) => networkOwnerOf({ networkMode }) === undefined || Object.hasOwn(exposed, port),
  )
  return {
    id,
    name: text(Name).replace(/^\//, '') || id.slice(0, 12),
    image: text(config.Image),
    labels: selected(Object.entries(fieldsOf(config.Labels)), /^(?:muster\.|SERVICE_|com\.docker\.compose\.service$)/),
    variables: selected(variables, /^SERVICE_/),
    isOneOff: text(fieldsOf(config.Labels)['com.docker.compose.oneoff']).toLowerCase() === 'true',
    networkMode,
    attachments: attachmentsOf(network),
    ports: portsOf({ ...exposed, ...Object.fromEntries(bound) }),
    state: status,
    health: healthOf(config, state),
    startedAt: timeOf(state.StartedAt),
    stopSignal: signalNumber(config.StopSignal) ?? constants.signals.SIGTERM,
    stopTimeout: 1000 * (typeof config.StopTimeout === 'number' ? Math.max(config.StopTimeout, 0) : 10),
  }
}

const selected = (pairs: readonly (readonly unknown[])[], keys: RegExp): Readonly<Record<string, string>> =>
  Object.fromEntries(
    pairs.flatMap(([key, value]) =>
      keys.test(text(key)) && typeof value === 'string' && (value !== '' || text(key).startsWith('SERVICE_'))
        ? [[text(key), value]]
        : [],
    ),
  )

function attachmentsOf(settings: Fields): readonly Attachment[] {
  const named = Object.entries(fieldsOf(settings.Networks)).sort(([a], [b]) => (a < b ? -1 : 1))
  // Before API 1.52, the addresses on the default network are also at the top level.
  return (named.length > 0 ? named : [['bridge', settings] as const])
    .map(([network, value]) => {
      const { IPAddress, GlobalIPv6Address } = fieldsOf(value)
      return { network, ipv4: text(IPAddress), ipv6: text(GlobalIPv6Address) }
    })
    .filter(({ ipv4, ipv6 }) => ipv4 !== '' || ipv6 !== '')
}

const portsOf = (ports: Fields): readonly ContainerPort[] =>
  Object.entries(ports)
    .map(([key, bindings]) => ({
      port: Number.parseInt(key, 10),
      protocol: key.split('/')[1] ?? 'tcp',
      bindings: objectsOf(bindings)
        .map(({ HostIp, HostPort }) => ({ address: text(HostIp), port: Number(HostPort) }))
        .filter(({ port }) => port > 0),
    }))
    .filter(({ port }) => port > 0)
    .sort((a, b) => a.port - b.port || Number(a.protocol !== 'tcp') - Number(b.protocol !== 'tcp'))

function healthOf(config: Fields, state: Fields): HealthcheckState | undefined {
  const { Status, Log } = fieldsOf(state.Health)
  const { Test: test, Retries } = fieldsOf(config.Healthcheck)
  const isConfigured = Array.isArray(test) && test.length > 0 && test[0] !== 'NONE'
  // Podman's status is '' before the first run.
  const status = text(Status) || (isConfigured ? 'starting' : 'none')
  if (status === 'none') return undefined
  const log = objectsOf(Log)
  return {
    status,
    output: text(log.at(-1)?.Output).trim(),
    probes: log.map(({ Start, ExitCode }) => ({ at: timeOf(Start), hasPassed: ExitCode === 0 })),
    retries: typeof Retries === 'number' && Retries > 0 ? Retries : 3,
  }
}

/** The first real-time signal on Linux. Images with systemd stop on `SIGRTMIN+3`. */
const firstRealTimeSignal = 34

/** Reads a signal as engines write it: `15`, `TERM`, `SIGTERM` or `SIGRTMIN+3`. */
export function signalNumber(value: unknown): number | undefined {
  const name = (typeof value === 'number' ? String(value) : text(value)).toUpperCase().replace(/^SIG/, '')
  if (/^\d+$/.test(name)) return Number(name) || undefined
  if (/^RTMIN(?:\+\d+)?$/.test(name)) return firstRealTimeSignal + Number(name.slice('RTMIN'.length))
  return Object.entries(constants.signals).find(([known]) => known === `SIG${name}`)?.[1]
}
