import { randomUUID } from 'node:crypto'
import type { EventData } from '../../catalog/index.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { compileRegex } from '../../lib/text/regex.js'

/*
 * Creates user events (`/v1/event/fire`) and matches their node, service and tag filters against an agent.
 */

/** Maximum combined size of an event's name, payload and filters. It is small because events go to every agent. */
const maxEventBytes = 512
/**
 * Maximum filter cost of one event per agent, in {@link Regex.cost} units. Allows any ordinary expression over
 * thousands of tags, which takes tens of milliseconds.
 */
const maxCost = 200_000

export interface EventRequest {
  readonly name: string
  readonly payload: Buffer
  readonly nodeFilter: string
  readonly serviceFilter: string
  readonly tagFilter: string
}

/**
 * Validates the request and creates the event.
 * @throws MusterError EVENT_INVALID with Consul's messages
 */
export function newEvent({ name, payload, nodeFilter, serviceFilter, tagFilter }: EventRequest): EventData {
  if (name === '') throw new MusterError('EVENT_INVALID', 'Missing name', { status: 400 })
  if (tagFilter !== '' && serviceFilter === '') throw invalid('Cannot provide tag filter without service filter')
  const size =
    payload.length + [name, nodeFilter, serviceFilter, tagFilter].reduce((sum, one) => sum + Buffer.byteLength(one), 0)
  if (size > maxEventBytes)
    throw invalid(
      `user event exceeds configured limit of ${maxEventBytes} bytes before encoding`,
      `the event has ${size} bytes including its filters`,
    )
  for (const [kind, expression] of [
    ['node', nodeFilter],
    ['service', serviceFilter],
    ['tag', tagFilter],
  ] as const) {
    try {
      compileRegex(expression)
    } catch (error) {
      throw invalid(`Invalid ${kind} filter: ${errorMessage(error)}`)
    }
  }
  return { id: randomUUID(), name, payload: payload.toString('base64'), nodeFilter, serviceFilter, tagFilter }
}

/**
 * Whether an event targets this agent: the node matches, and so does one of its services with one of its tags. False if
 * a filter is invalid or the filters exceed the cost limit.
 */
export function acceptsEvent(
  event: EventData,
  node: string,
  services: Iterable<{ readonly id: string; readonly tags: readonly string[] }>,
): boolean {
  let totalCost = 0
  const spend = (cost: number): void => {
    totalCost += cost
    if (totalCost > maxCost) throw new Error('the filters cost too much')
  }
  const test = (expression: string): ((text: string) => boolean) => {
    if (expression === '') return () => true
    const regex = compileRegex(expression)
    return text => {
      spend(regex.cost(text.length))
      return regex.test(text)
    }
  }
  try {
    if (!test(event.nodeFilter)(node)) return false
    if (event.serviceFilter === '') return true
    const isService = test(event.serviceFilter)
    const isTag = test(event.tagFilter)
    for (const { id, tags } of services) if (isService(id) && (event.tagFilter === '' || tags.some(isTag))) return true
    return false
  } catch {
    return false
  }
}

const invalid = (message: string, hint?: string): MusterError => new MusterError('EVENT_INVALID', message, { hint })
