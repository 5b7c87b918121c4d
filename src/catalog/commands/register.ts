import { MusterError } from '../../lib/errors.js'
import type { CatalogCommand } from '../api.js'
import { entryId } from '../entry-id.js'
import { assertId } from '../keys.js'
import { assertNodeNotMirrored } from '../mirrored.js'
import type { CheckData, NodeAddresses, ServiceData, Weights } from '../types.js'
import { assertNodeNotDeclared } from './declared/origin.js'
import { drafted, type CatalogDraft } from './draft.js'
import { nodeIdError } from './node-id.js'
import { upsertNode } from './upsert-node.js'
import { outputProblem, tagsProblem } from '../../model/catalog/entry-limits.js'
import { impliedType } from '../../checks/schema/index.js'
import { formatDuration, milliseconds, parseDuration } from '../../lib/time/duration.js'
import { localityField, type Locality } from '../../model/catalog/locality.js'
import { defaultPort } from '../../model/catalog/ports.js'
import { serviceOptionsError } from '../../model/catalog/service-options.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import { serviceWithDefaults } from '../../model/catalog/service-fields.js'

type Definition = Readonly<Record<string, unknown>>

/** Duration fields. Each may also appear as `<key>Duration`, its name in the Go client. */
const durations = ['Interval', 'Timeout', 'DeregisterCriticalServiceAfter'] as const

const nanoseconds = 1e6

/**
 * Normalizes a check definition for storage. Durations become Go duration strings (`1h0m0s`; numbers are nanoseconds).
 * Empty values (empty strings, lists and maps, zero, false, null) are dropped. Other keys are unchanged.
 */
function normalizeDefinition(input: Definition): Definition {
  const definition: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(input)) {
    const known = durations.find(name => key === name || key === `${name}Duration`)
    const normalized = known === undefined ? value : durationText(value)
    if (!isEmpty(normalized)) definition[known ?? key] = normalized
  }
  return definition
}

/** Returns the check type that a definition implies, or '' if there is none. */
const checkType = (definition: Definition): string => impliedType(name => !isEmpty(definition[name]))

function durationText(value: unknown): unknown {
  if (typeof value === 'number') return value === 0 ? '' : formatDuration(milliseconds(value / nanoseconds))
  if (typeof value !== 'string') return value
  const parsed = parseDuration(value)
  if (parsed === undefined) return value
  return parsed === 0 ? '' : formatDuration(parsed)
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '' || value === 0 || value === false) return true
  return typeof value === 'object' && Object.keys(value).length === 0
}

/** A service in `PUT /v1/catalog/register`. Omitted fields get Consul's defaults. */
export type RegisterService = Partial<Omit<ServiceData, 'node'>>
/** A check in `PUT /v1/catalog/register`. */
export type RegisterCheck = Partial<CheckData>

/** Body of `PUT /v1/catalog/register`, with `Check` and `Checks` in one list. */
export interface RegisterRequest {
  readonly node: string
  readonly id?: string
  readonly address?: string
  readonly taggedAddresses?: NodeAddresses | null
  readonly meta?: Readonly<Record<string, string>> | null
  readonly locality?: Locality
  /** Do not update an existing node. */
  readonly skipNodeUpdate?: boolean
  readonly service?: RegisterService
  readonly checks?: readonly RegisterCheck[]
}

/** Maximum bytes that one registration may write. */
const maxStoredBytes = 32 * 1024 * 1024

/**
 * Registers a node and optionally a service and checks in one transaction. Writes only what differs and returns the
 * number of writes. Errors have Consul's messages and statuses: REGISTER_INVALID for a bad request, and those of
 * {@link upsertNode} and {@link CatalogDraft.putCheck}.
 */
export const register = (request: RegisterRequest): CatalogCommand<{ readonly writes: number }> =>
  drafted(draft => {
    assertNode(request)
    assertNodeNotMirrored(draft.state, request.node)
    const service = request.service === undefined ? undefined : completeService(request.service)
    assertWithinLimit(tagsProblem(service?.tags))
    const node = registerNode(draft, request)
    if (service !== undefined) draft.putService({ ...service, node })
    for (const check of request.checks ?? []) {
      assertWithinLimit(outputProblem(check.output))
      draft.putCheck({ ...completeCheck(check, request.node), node })
      if (draft.bytes > maxStoredBytes)
        assertWithinLimit(
          `the registration stores more than ${maxStoredBytes} bytes: each check holds a copy of its service's tags`,
        )
    }
    if (draft.size > 0) assertNodeNotDeclared(draft, request.node)
    return { writes: draft.size }
  })

function registerNode(
  draft: CatalogDraft,
  { node, id = '', address = '', taggedAddresses = null, meta = null, locality, skipNodeUpdate }: RegisterRequest,
): string {
  const existing = skipNodeUpdate === true ? draft.nodeNamed(node) : undefined
  if (existing === undefined)
    return upsertNode(draft, { node, id, address, taggedAddresses, meta, ...localityField(locality) })
  draft.requireNode(existing.node)
  return existing.node
}

function assertNode({ node, id = '', address = '', skipNodeUpdate }: RegisterRequest): void {
  if (node === '') throw invalid('Must provide node')
  if (address === '' && skipNodeUpdate !== true) throw invalid('Must provide address if SkipNodeUpdate is not set')
  const problem = id === '' ? undefined : nodeIdError(id)
  if (problem !== undefined) throw invalid(`Bad node ID: ${problem}`)
}

const maxWeight = 65_535

const anyAddress = new Set(['0.0.0.0', '::', '[::]'])

/** Returns the weights, or 1 for both if either is out of range, as in Consul. */
function usableWeights(input: Weights): Weights {
  const { passing, warning } = input
  const usable = passing >= 1 && passing <= maxWeight && warning >= 0 && warning <= maxWeight
  return usable ? input : { passing: 1, warning: 1 }
}

/**
 * Fills in a service's defaults: the ID from its name, and weights of 1.
 * @throws MusterError REGISTER_INVALID
 */
export function completeService(input: RegisterService): Omit<ServiceData, 'node'> {
  const { name = '', address = '' } = input
  const id = entryId(input)
  if (name === '') throw invalid(id === '' ? 'Must provide service name' : 'Must provide service name with ID')
  if (anyAddress.has(address)) throw invalid('Invalid service address')
  assertId('service id', id)
  assertId('service name', name)
  const service = serviceWithDefaults({ ...input, id })
  assertWithinLimit(serviceOptionsError(service, service.port, service.socketPath))
  return { ...service, port: defaultPort(service.ports) ?? service.port, weights: usableWeights(service.weights) }
}

/** Fills in a check's defaults: the ID from its name, a critical status, and the type from its definition. */
export function completeCheck(input: RegisterCheck, requestNode: string): CheckData {
  const node = input.node === undefined || input.node === '' ? requestNode : input.node
  const id = entryId(input)
  if (node.toLowerCase() !== requestNode.toLowerCase()) {
    throw invalid(`failed inserting check: check node "${node}" does not match node "${requestNode}"`)
  }
  if (id === '') throw invalid('failed inserting check: Must provide check id or name')
  assertId('check id', id)
  const definition = normalizeDefinition(input.definition ?? {})
  const check = checkFields.read({ ...input, node, id, definition })
  return { ...check, status: check.status || 'critical', type: check.type || checkType(definition) }
}

/** @throws MusterError REGISTER_INVALID (400) with the description of an exceeded limit */
export function assertWithinLimit(problem: string | undefined): void {
  if (problem !== undefined) throw new MusterError('REGISTER_INVALID', problem, { status: 400 })
}

const invalid = (message: string): MusterError => new MusterError('REGISTER_INVALID', message)
