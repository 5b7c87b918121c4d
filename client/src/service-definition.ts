import { isPlainObject } from './arguments.js'
import { millisecondsProblem, toSeconds, type Duration } from './duration.js'

export interface ServiceDefinition {
  readonly name: string
  /** Unique on the agent. Defaults to the name. */
  readonly id?: string
  /** Defaults to the address of the node. */
  readonly address?: string
  readonly port?: number
  readonly tags?: readonly string[]
  readonly meta?: Readonly<Record<string, string>>
  /** The relative share of traffic while the checks pass, and while one has a warning. Each defaults to 1. */
  readonly weights?: { readonly passing?: number; readonly warning?: number }
  readonly check?: CheckDefinition
}

/** Set one of `ttl`, `http` and `tcp`. */
export interface CheckDefinition {
  /** The client sends heartbeats, and the check turns critical after this long without a heartbeat. At least 1 s. */
  readonly ttl?: Duration
  /** A URL that the agent requests. With muster, a path such as `/health` means the service's address and port. */
  readonly http?: string
  /** A `host:port` that the agent connects to. With muster, `true` means the service's address and port. */
  readonly tcp?: string | true
  /** Required with `http` and `tcp`. */
  readonly interval?: Duration
  /** How long the agent waits for an `http` or `tcp` check. Defaults to 10 seconds. */
  readonly timeout?: Duration
  /** The agent deregisters the service once the check has been critical for this long, for example after a crash. */
  readonly deregisterAfter?: Duration
}

export interface ServiceJson {
  readonly Name: string
  readonly Address: string | undefined
  readonly Port: number | undefined
  readonly Meta: Readonly<Record<string, string>>
  readonly Check: object | undefined
  readonly [field: string]: unknown
}

/** Describes a part of a valid definition that does not have the intended effect. */
export function definitionProblem({ address, meta, check }: ServiceDefinition): string | undefined {
  if (meta && !isPlainObject(meta)) return '"meta" must be a plain object'
  if (/:\/\/|^[^:]+:\d+$/.test(address ?? ''))
    return '"address" must be a host without a scheme or port; otherwise DNS cannot serve it'
  if (!check) return undefined
  const ofUnit = millisecondsProblem({ ...check })
  if (ofUnit !== undefined || check.http !== undefined || check.tcp !== undefined) return ofUnit
  if (check.ttl === undefined) return '"check" has no effect without "ttl", "http" or "tcp"'
  return check.timeout === undefined ? undefined : '"timeout" has no effect on a "ttl" check'
}

/**
 * Returns the body of `PUT /v1/agent/service/register`.
 * @throws TypeError for an unknown key, or an invalid port, weight or check
 */
export function serviceJson({
  name,
  id,
  address,
  port,
  tags,
  meta,
  weights,
  check,
  ...unknown
}: ServiceDefinition): ServiceJson {
  rejectKeys('service', unknown)
  // JSON has null for NaN, and the agent reads that as no port.
  if (port !== undefined && !(Number.isInteger(port) && port >= 0 && port <= 65_535))
    throw new TypeError(`"port" must be an integer from 0 to 65535${typeof port === 'string' ? ', not a string' : ''}`)
  return {
    Name: name,
    ID: id,
    Address: address,
    Port: port,
    Tags: tags,
    Meta: { ...meta },
    Weights: weights && weightsJson(weights),
    Check: check && checkJson(check),
  }
}

/** Applies the defaults of a config file. To the API, an omitted weight is 0. */
function weightsJson(weights: NonNullable<ServiceDefinition['weights']>): object {
  const { passing = 1, warning = 1, ...unknown } = weights
  rejectKeys("service's weights", unknown)
  if (typeof weights !== 'object' || !Number.isInteger(passing) || !Number.isInteger(warning))
    throw new TypeError('"weights" must be { passing, warning } with integers')
  return { Passing: passing, Warning: warning }
}

function checkJson(check: CheckDefinition): object {
  if (typeof check !== 'object') throw new TypeError('"check" must be an object with "ttl", "http" or "tcp"')
  const { ttl, http, tcp, interval, timeout, deregisterAfter, ...unknown } = check
  rejectKeys('check', unknown)
  const ttlSeconds = toSeconds('ttl', ttl ?? 1)
  if (!Number.isFinite(ttlSeconds) || ttlSeconds < 1) throw new TypeError('"ttl" must be at least 1 second')
  return {
    TTL: duration('ttl', ttl),
    HTTP: http,
    TCP: tcp,
    Interval: duration('interval', interval),
    Timeout: duration('timeout', timeout),
    DeregisterCriticalServiceAfter: duration('deregisterAfter', deregisterAfter),
  }
}

const duration = (option: string, value: Duration | undefined): string | undefined =>
  value === undefined ? undefined : `${toSeconds(option, value)}s`

/** In plain JavaScript, a typo such as `checks` would otherwise register a service that is always healthy. */
function rejectKeys(kind: string, unknown: object): void {
  const [key] = Object.keys(unknown)
  if (key !== undefined) throw new TypeError(`the client does not support the key "${key}" in a ${kind}`)
}
