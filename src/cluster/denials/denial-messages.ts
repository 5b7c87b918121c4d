import { maxNameLength, maxDenialsPerToken, type DenialRecord, type DenialsByAccessor } from '../../policy/index.js'
import type { Access, Resource } from '../../model/acl/access.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { invalidMessage, MessageReader } from '../rpc/index.js'

/*
 * The wire format of ACL denials: which permission a token lacked, how often and when. The field `refused` lists the
 * denials of one token, and `holders` has one such list for each token.
 */

/** `report`: a client agent sends the calling token's denials. `list`: a server returns those that it knows of. */
export const denialMethods = { report: 'refusals/report', list: 'refusals/list' } as const

/** Maximum tokens per response; more than a server tracks. */
const maxHolders = 1000
/**
 * Caps a reported count so that an untrusted peer cannot corrupt the total. No agent denies this many requests in an
 * hour.
 */
const maxCount = 1e9

/** Wire format of a denial. `ago` is its age in ms, because clocks differ between agents. */
type WireDenial = Omit<DenialRecord['permission'], 'name'> & {
  readonly name?: string
  readonly count: number
  readonly ago: number
}

export const encodeDenials = (denials: readonly DenialRecord[], now: number): readonly WireDenial[] =>
  denials.map(({ permission: { name, ...lacked }, count, last }) => ({
    ...lacked,
    ...(name !== undefined && { name }),
    count,
    ago: Math.max(0, now - last),
  }))

/**
 * Parses another agent's denials for one token.
 * @throws MusterError CLUSTER_MESSAGE
 */
export const readDenials = (body: unknown, now: number): readonly DenialRecord[] =>
  new MessageReader(body, 'a denial report').list('refused', maxDenialsPerToken, item => readDenial(item, now))

/**
 * Parses the response to `denialMethods.list`.
 * @throws MusterError CLUSTER_MESSAGE
 */
export const readDenialsByToken = (body: unknown, now: number): DenialsByAccessor =>
  new Map(
    new MessageReader(body, 'the denials of a server').list('holders', maxHolders, item => [
      new MessageReader(item, 'a token holder').text('accessor'),
      readDenials(item, now),
    ]),
  )

/** All ACL resources. The record type makes the list exhaustive. */
const resources: Readonly<Record<Resource, true>> = {
  acl: true,
  agent: true,
  event: true,
  intention: true,
  key: true,
  keyring: true,
  mesh: true,
  node: true,
  operator: true,
  query: true,
  service: true,
  session: true,
}
const accesses: Readonly<Record<Access, true>> = { read: true, list: true, write: true }

function readDenial(value: unknown, now: number): DenialRecord {
  const reader = new MessageReader(value, 'a refusal')
  const { resource, access, name } = fieldsOf(value)
  if (!isOneOf(resources, resource) || !isOneOf(accesses, access))
    throw invalidMessage('a refusal has an unknown resource or access level')
  if (name !== undefined && (typeof name !== 'string' || name.length > maxNameLength))
    throw invalidMessage('a refusal has an invalid name')
  return {
    permission: { resource, access, name, isPrefix: reader.flag('isPrefix') },
    count: Math.min(maxCount, Math.max(1, Math.floor(reader.number('count')))),
    last: now - Math.max(0, reader.number('ago')),
  }
}

const isOneOf = <Word extends string>(words: Readonly<Record<Word, true>>, value: unknown): value is Word =>
  typeof value === 'string' && Object.hasOwn(words, value)
