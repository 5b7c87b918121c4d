// The RPCs and messages behind `muster keyring`, which lists, installs, activates and removes the `encrypt` keys.

import { items, RpcMethod, text, type RpcRequirements } from '../rpc/index.js'
import { anything, boolean, list, object, oneOf, optional, type Decoded } from '../../lib/json/decoders.js'
import { fieldsOf } from '../../lib/data/plain-data.js'

/**
 * Only servers that authenticated with a server certificate may call. They need no ACL token, because they already hold
 * the full keys, which allow everything that a token could.
 */
export const keyringRequirements = {
  from: 'verified servers',
  requires: 'nothing',
  filtersBy: 'nothing',
  bodyLimit: 4096,
} as const satisfies RpcRequirements

/** Message limits, above any real number of keys or agents. */
const max = { keys: 64, agents: 100_000 }

/** `key` is in the format of `encrypt`. */
const newKey = object({ change: oneOf('install'), key: text })
/** `id` is an EncryptionKey ID. */
const changeOfKey = object({ change: oneOf('use', 'remove'), id: text })
const keyChange = (value: unknown) => (fieldsOf(value).change === 'install' ? newKey(value) : changeOfKey(value))
export type KeyChange = Decoded<typeof keyChange>

/** An agent's keys, with the primary key first. `text` is the key itself, in the format of `encrypt`. */
const keys = items(object({ id: text, text }), max.keys)
export type AgentKeys = Decoded<typeof keys>

const agentWithKeys = object({ name: text, server: boolean, keys })
const agentWithError = object({ name: text, server: boolean, error: text })
const agent = (value: unknown) => (fieldsOf(value).error === undefined ? agentWithKeys(value) : agentWithError(value))
export type AgentKeyringResponse = Decoded<typeof agent>

const datacenterResponse = object({
  datacenter: text,
  agents: items(agent, max.agents),
  /** The names of the members that have failed or left. */
  offline: optional(list(String, max.agents)),
})
export type DatacenterKeyringResponse = Decoded<typeof datacenterResponse>

export const keyringMethods = {
  list: new RpcMethod('keyring/list', anything, object({ keys })),
  change: new RpcMethod('keyring/change', keyChange, object({ keys })),
  /** Makes a server change the keys of all agents in its datacenter, or with null only list them. */
  datacenter: new RpcMethod(
    'keyring/datacenter',
    value => (value === null ? null : keyChange(value)),
    datacenterResponse,
  ),
}
