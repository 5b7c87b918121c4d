// Each agent's side of `muster keyring`: the RPCs with which a server lists and changes the agent's `encrypt` keys.

import type { RpcServer } from '../rpc/index.js'
import type { Keyring } from '../../lib/tls/index.js'
import { keyringMethods, keyringRequirements, type AgentKeys, type KeyChange } from './keyring-messages.js'

/** Returns an agent's keys as they are reported to a server. */
export const listKeys = ({ keys }: Keyring): AgentKeys => keys.map(({ id, text }) => ({ id, text }))

/**
 * Applies a change to this agent's keyring.
 * @throws MusterError with the reason if it cannot
 */
export function changeKeyring(keyring: Keyring, change: KeyChange): void {
  if (change.change === 'install') keyring.install(change.key)
  else keyring[change.change](change.id)
}

/** Registers the RPCs that let servers list and change this agent's keys. */
export function registerKeyringHandlers(server: Pick<RpcServer, 'handle'>, keyring: Keyring): void {
  keyringMethods.list.handle(server, keyringRequirements, () => ({ keys: listKeys(keyring) }))
  keyringMethods.change.handle(server, keyringRequirements, change => {
    changeKeyring(keyring, change)
    return { keys: listKeys(keyring) }
  })
}

/**
 * Registers the keyring RPCs for an agent that has no keys and gets its certificates from servers.
 * @param onChange called when the other agents change their keys
 */
export function registerKeylessHandlers(server: Pick<RpcServer, 'handle'>, onChange: () => void): void {
  keyringMethods.list.handle(server, keyringRequirements, () => ({ keys: [] }))
  keyringMethods.change.handle(server, keyringRequirements, () => {
    onChange()
    return { keys: [] }
  })
}
