import { MusterError } from '../../common/errors.js'
import { Shape, type CallTerms } from '../../rpc/index.js'

/**
 * `list`: an agent says which keys it has. `change`: it changes them. `datacenter`: a server has all agents of its
 * datacenter do one of the two.
 */
export const keyringMethods = {
  list: 'keyring/list',
  change: 'keyring/change',
  datacenter: 'keyring/datacenter',
} as const

/** Whoever has proved to be a server has the keys of servers already: with them it could do all that tokens may. */
export const keyringTerms = {
  from: 'proven servers',
  needs: 'nothing',
  shows: 'nothing secret',
  bodyLimit: 4096,
} as const satisfies CallTerms

/** What is to be done with a key. `id`: see EncryptionKey; `key`: as `encrypt` has it. */
export type KeyChange =
  { readonly change: 'install'; readonly key: string } | { readonly change: 'use' | 'remove'; readonly id: string }

/** The keys of an agent, the one in use first. */
export type HeldKeys = readonly { readonly id: string; readonly text: string }[]

/** What one agent said, or why it did not do what was asked. */
export type AgentAnswer = { readonly name: string; readonly server: boolean } & (
  { readonly keys: HeldKeys } | { readonly error: string }
)

/** What the agents of a datacenter said. */
export interface DatacenterAnswer {
  readonly datacenter: string
  readonly agents: readonly AgentAnswer[]
}

/** More than an agent keeps, and more than a datacenter has. */
const max = { keys: 64, agents: 100_000 }

/** @throws MusterError CLUSTER_MESSAGE */
export function readChange(body: unknown): KeyChange {
  const shape = new Shape(body, 'a keyring change')
  const change = shape.text('change')
  if (change === 'install') return { change, key: shape.text('key') }
  if (change === 'use' || change === 'remove') return { change, id: shape.text('id') }
  throw new MusterError('CLUSTER_MESSAGE', `a keyring change: unknown operation ${JSON.stringify(change)}`, { status: 400 })
}

/** @throws MusterError CLUSTER_MESSAGE */
export const readHeldKeys = (body: unknown): HeldKeys =>
  new Shape(body, 'the keys of an agent').list('keys', max.keys, item => {
    const key = new Shape(item, 'a key')
    return { id: key.text('id'), text: key.text('text') }
  })

/** @throws MusterError CLUSTER_MESSAGE */
export function readDatacenterAnswer(body: unknown): DatacenterAnswer {
  const shape = new Shape(body, 'the keys of a datacenter')
  return {
    datacenter: shape.text('datacenter'),
    agents: shape.list('agents', max.agents, item => {
      const agent = new Shape(item, 'an agent with keys')
      const [name, server] = [agent.text('name'), agent.flag('server')]
      return agent.has('error')
        ? { name, server, error: agent.text('error') }
        : { name, server, keys: readHeldKeys(item) }
    }),
  }
}
