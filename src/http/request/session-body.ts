import type { SessionRequest } from '../../catalog/index.js'
import { milliseconds, parseDuration, seconds, type Duration } from '../../lib/time/duration.js'
import { list, string, type Decoder } from '../../lib/json/decoders.js'
import { DecodeError } from '../../lib/json/decode-error.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import { defaultLockDelay } from '../../model/catalog/lock-delay.js'
import { decodeBody, listOrNull, openStruct } from './decode.js'
import { invalidDuration } from './json-body.js'

const nanoseconds = 1e6

/** Smaller numbers are seconds, as people write them; larger ones are nanoseconds, as the Go client sends them. */
const minNanoseconds = 1000

const lockDelay: Decoder<Duration> = value => {
  if (typeof value === 'string') {
    const read = parseDuration(value)
    if (read === undefined) throw invalidDuration(value)
    return notNegative(read)
  }
  if (typeof value !== 'number' || !Number.isFinite(value)) throw new DecodeError(': expected a duration')
  return notNegative(
    value < minNanoseconds ? seconds(Math.trunc(value)) : milliseconds(Math.trunc(value) / nanoseconds),
  )
}

function notNegative(delay: Duration): Duration {
  if (delay < 0 || !Number.isSafeInteger(Math.round(delay * nanoseconds)))
    throw new DecodeError(': this duration is out of range')
  return delay
}

const creation = openStruct({
  Name: string,
  Node: string,
  LockDelay: lockDelay,
  Behavior: string,
  TTL: string,
  // Some clients encode an empty list as null, meaning no checks.
  NodeChecks: listOrNull(string),
  ServiceChecks: list(openStruct({ ID: string })),
  Checks: listOrNull(string),
})

/**
 * Parses the optional body of `PUT /v1/session/create` into a session with the given ID.
 * @throws MusterError 400
 */
export function readSessionCreation(body: Buffer, id: string, localNode: string): SessionRequest {
  const input = body.length === 0 ? {} : decodeBody(body, creation)
  return {
    id,
    name: input.Name ?? '',
    node: input.Node ?? localNode,
    lockDelay: input.LockDelay ?? defaultLockDelay,
    behavior: input.Behavior ?? '',
    ttl: input.TTL ?? '',
    serviceChecks: (input.ServiceChecks ?? []).map(({ ID }) => ID ?? ''),
    ...checksOf(input.NodeChecks ?? [serfHealthCheckId], input.Checks ?? [serfHealthCheckId]),
  }
}

/** An empty `NodeChecks` or `Checks` also removes the default check from the other. */
function checksOf(
  nodeChecks: readonly string[],
  checks: readonly string[],
): Pick<SessionRequest, 'nodeChecks' | 'checks'> {
  if (checks.length === 0) return { nodeChecks: [], checks: [] }
  const isDefault = checks.length === 1 && checks[0] === serfHealthCheckId
  return { nodeChecks, checks: nodeChecks.length === 0 || isDefault ? [] : checks }
}
