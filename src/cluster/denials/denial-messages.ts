import { maxNameLength, maxDenialsPerToken, type DenialRecord } from '../../policy/index.js'
import type { Resource } from '../../model/acl/access.js'
import {
  boolean,
  checked,
  number,
  object,
  oneOf,
  optional,
  renamed,
  string,
  type Decoded,
} from '../../lib/json/decoders.js'
import { done, items, RpcMethod, text } from '../rpc/index.js'

/*
 * The wire format of ACL denials: which permission a token lacked, how often and when.
 */

/** Maximum tokens per response; more than a server tracks. */
const maxHolders = 1000
/**
 * Caps a reported count so that an untrusted peer cannot corrupt the total. No agent denies this many requests in an
 * hour.
 */
const maxCount = 1e9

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

const isResource = (word: string): word is Resource => Object.hasOwn(resources, word)

const sentDenial = object({
  resource: oneOf(...Object.keys(resources).filter(isResource)),
  access: oneOf('read', 'list', 'write'),
  isPrefix: boolean,
  name: optional(checked(string, 'a valid name', name => name.length <= maxNameLength)),
  count: number,
  /** Its age in ms, because clocks differ between agents. */
  ago: number,
})
type SentDenial = Decoded<typeof sentDenial>

const denials = renamed('refused', items(sentDenial, maxDenialsPerToken))

export const denialMethods = {
  /** A client agent sends the denials of the calling token. */
  report: new RpcMethod('refusals/report', object({ denials }), done),
  /** A server returns the denials that it knows of, for one token or for each. */
  list: new RpcMethod(
    'refusals/list',
    object({ accessor: optional(string) }),
    object({ holders: items(object({ accessor: text, denials }), maxHolders) }),
  ),
}

export const toSentDenials = (records: readonly DenialRecord[], now: number): readonly SentDenial[] =>
  records.map(({ permission: { name, ...lacked }, count, last }) => ({
    ...lacked,
    name,
    count,
    ago: Math.max(0, now - last),
  }))

export const fromSentDenials = (sent: readonly SentDenial[], now: number): readonly DenialRecord[] =>
  sent.map(({ resource, access, name, isPrefix, count, ago }) => ({
    permission: { resource, access, name, isPrefix },
    count: Math.min(maxCount, Math.max(1, Math.floor(count))),
    last: now - Math.max(0, ago),
  }))
