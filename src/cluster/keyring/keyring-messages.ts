// The RPCs and messages behind `muster keyring`, which lists, installs, activates and removes the `encrypt` keys.

import { MusterError } from '../../lib/errors.js'
import { MessageReader, type RpcRequirements } from '../rpc/index.js'

/**
 * `list` returns an agent's keys, and `change` changes them. `datacenter` makes a server run either on all agents in
 * its datacenter.
 */
export const keyringMethods = {
  list: 'keyring/list',
  change: 'keyring/change',
  datacenter: 'keyring/datacenter',
} as const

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

/** A keyring operation. `id` is an EncryptionKey ID, and `key` is in the format of `encrypt`. */
export type KeyChange =
  | { readonly change: 'install'; readonly key: string }
  | { readonly change: 'use' | 'remove'; readonly id: string }

/** An agent's keys, with the primary key first. `text` is the key itself, in the format of `encrypt`. */
export type AgentKeys = readonly { readonly id: string; readonly text: string }[]

export type AgentKeyringResponse = { readonly name: string; readonly server: boolean } & (
  | { readonly keys: AgentKeys }
  | { readonly error: string }
)

export interface DatacenterKeyringResponse {
  readonly datacenter: string
  readonly agents: readonly AgentKeyringResponse[]
  /** The names of the members that have failed or left. */
  readonly offline?: readonly string[]
}

/** Message limits, above any real number of keys or agents. */
const max = { keys: 64, agents: 100_000 }

/** @throws MusterError CLUSTER_MESSAGE */
export function readChange(body: unknown): KeyChange {
  const reader = new MessageReader(body, 'a keyring change')
  const change = reader.text('change')
  if (change === 'install') return { change, key: reader.text('key') }
  if (change === 'use' || change === 'remove') return { change, id: reader.text('id') }
  throw new MusterError('CLUSTER_MESSAGE', `a keyring change: unknown operation ${JSON.stringify(change)}`, {
    status: 400,
  })
}

/** @throws MusterError CLUSTER_MESSAGE */
export const readAgentKeys = (body: unknown): AgentKeys =>
  new MessageReader(body, 'the keys of an agent').list('keys', max.keys, item => {
    const key = new MessageReader(item, 'a key')
    return { id: key.text('id'), text: key.text('text') }
  })

/** @throws MusterError CLUSTER_MESSAGE */
export function readDatacenterResponse(body: unknown): DatacenterKeyringResponse {
  const reader = new MessageReader(body, 'the keys of a datacenter')
  return {
    datacenter: reader.text('datacenter'),
    offline: reader.list('offline', max.agents, String),
    agents: reader.list('agents', max.agents, item => {
      const agent = new MessageReader(item, 'an agent with keys')
      const name = agent.text('name')
      const server = agent.flag('server')
      return agent.has('error')
        ? { name, server, error: agent.text('error') }
        : { name, server, keys: readAgentKeys(item) }
    }),
  }
}
