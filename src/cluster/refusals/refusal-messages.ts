import { maxNameLength, maxRights, type Refusal, type RefusalsByHolder } from '../../acl/index.js'
import type { Access, Resource } from '../../common/access.js'
import { MusterError } from '../../common/errors.js'
import { fieldsOf } from '../../common/plain-data.js'
import { Shape } from '../../rpc/index.js'

/** `report`: a client agent has refused something to the holder of the call's token. `list`: what a server knows. */
export const refusalMethods = { report: 'refusals/report', list: 'refusals/list' } as const

/** Holders of one answer: more than a server remembers. */
const maxHolders = 1000
/** More than an agent refuses in an hour; a stranger's number must not spoil the sum. */
const maxCount = 1e9

/** A refusal on its way. `ago`: how long it is past, in ms, since clocks differ. */
type Sent = Omit<Refusal['lacked'], 'name'> & { readonly name?: string; readonly count: number; readonly ago: number }

/** Refusals as they travel. */
export const sentRefusals = (refused: readonly Refusal[], now: number): readonly Sent[] =>
  refused.map(({ lacked: { name, ...lacked }, count, last }) => ({
    ...lacked,
    ...(name !== undefined && { name }),
    count,
    ago: Math.max(0, now - last),
  }))

/** What was refused to one holder, as another agent says. @throws MusterError CLUSTER_MESSAGE */
export const readRefusals = (body: unknown, now: number): readonly Refusal[] =>
  new Shape(body, 'a denial report').list('refused', maxRights, item => readRefusal(item, now))

/** What a server answers to {@link refusalMethods.list}. @throws MusterError CLUSTER_MESSAGE */
export const readHolders = (body: unknown, now: number): RefusalsByHolder =>
  new Map(
    new Shape(body, 'the denials of a server').list('holders', maxHolders, item => [
      new Shape(item, 'a token holder').text('accessor'),
      readRefusals(item, now),
    ]),
  )

/** Whatever one may be refused: the record makes sure that none is forgotten. */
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

function readRefusal(value: unknown, now: number): Refusal {
  const shape = new Shape(value, 'a refusal')
  const { resource, access, name } = fieldsOf(value)
  if (!isOneOf(resources, resource) || !isOneOf(accesses, access)) throw malformed('has an unknown resource or access level')
  if (name !== undefined && (typeof name !== 'string' || name.length > maxNameLength))
    throw malformed('has an invalid name')
  return {
    lacked: { resource, access, name, isPrefix: shape.flag('isPrefix') },
    count: Math.min(maxCount, Math.max(1, Math.floor(shape.number('count')))),
    last: now - Math.max(0, shape.number('ago')),
  }
}

const isOneOf = <Word extends string>(words: Readonly<Record<Word, true>>, value: unknown): value is Word =>
  typeof value === 'string' && Object.hasOwn(words, value)

const malformed = (how: string): MusterError =>
  new MusterError('CLUSTER_MESSAGE', `a refusal ${how}`, {
    status: 400,
    hint: 'the other agent may be running a different version',
  })
