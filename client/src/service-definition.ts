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

/** Set one of `ttl`, `http` and `tcp`. Durations are in seconds. */
export interface CheckDefinition {
  /** The client sends heartbeats, and the check turns critical after this long without a heartbeat. At least 1. */
  readonly ttl?: number
  /** A URL that the agent requests. */
  readonly http?: string
  /** A `host:port` that the agent connects to. */
  readonly tcp?: string
  /** Required with `http` and `tcp`. */
  readonly interval?: number
  /** The agent deregisters the service once the check has been critical for this long, for example after a crash. */
  readonly deregisterAfter?: number
}

/**
 * Returns the body of `PUT /v1/agent/service/register`.
 * @throws TypeError for an unknown key, or an invalid port, weight or TTL
 */
export function serviceBody({
  name,
  id,
  address,
  port,
  tags,
  meta,
  weights,
  check,
  ...unknown
}: ServiceDefinition): string {
  rejectKeys('service', unknown)
  // JSON has null for NaN, and the agent reads that as no port.
  if (port !== undefined && !(Number.isInteger(port) && port >= 0 && port <= 65_535))
    throw new TypeError('"port" must be an integer from 0 to 65535')
  return JSON.stringify({
    Name: name,
    ID: id,
    Address: address,
    Port: port,
    Tags: tags,
    Meta: meta,
    Weights: weights && weightsJson(weights),
    Check: check && checkJson(check),
  })
}

/** Applies the defaults of a config file. To the API, an omitted weight is 0. */
function weightsJson(weights: NonNullable<ServiceDefinition['weights']>): object {
  const { passing = 1, warning = 1, ...unknown } = weights
  rejectKeys("service's weights", unknown)
  if (typeof weights !== 'object' || !Number.isInteger(passing) || !Number.isInteger(warning))
    throw new TypeError('"weights" must be { passing, warning } with integers')
  return { Passing: passing, Warning: warning }
}

function checkJson({ ttl, http, tcp, interval, deregisterAfter, ...unknown }: CheckDefinition): object {
  rejectKeys('check', unknown)
  if (ttl !== undefined && !(Number.isFinite(ttl) && ttl >= 1))
    throw new TypeError('"ttl" must be a number of seconds, at least 1')
  return {
    TTL: duration(ttl),
    HTTP: http,
    TCP: tcp,
    Interval: duration(interval),
    DeregisterCriticalServiceAfter: duration(deregisterAfter),
  }
}

const duration = (seconds: number | undefined): string | undefined =>
  seconds === undefined ? undefined : `${seconds}s`

/** In plain JavaScript, a typo such as `checks` would otherwise register a service that is always healthy. */
function rejectKeys(kind: string, unknown: object): void {
  const [key] = Object.keys(unknown)
  if (key !== undefined) throw new TypeError(`the client does not support the key "${key}" in a ${kind}`)
}
