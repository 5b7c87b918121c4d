// Decides whether an agent and its files allow `muster init`. Each check throws an error with status 409.

import { isIP } from 'node:net'
import {
  diagnosticLine,
  fileAndLine,
  isSecondary,
  settingsDifference,
  type ConfigLoad,
  type Settings,
} from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'

export const cannotInit = (message: string, hint: string): MusterError =>
  new MusterError('INIT_REJECTED', message, { status: 409, hint })

const byHandHint = 'to secure it in place, follow docs/security.md'
const addMachinesHint = 'with ACLs and encryption, "muster join-token create" adds machines to it'

interface RunningAgent {
  readonly settings: Settings
  readonly isEncrypted: boolean
  readonly hasPersistedToken: boolean
  /** The other agents that have joined it, over the LAN or the WAN. */
  readonly others: readonly string[]
}

export function assertIsUnsecuredAndAlone({ settings, isEncrypted, hasPersistedToken, others }: RunningAgent): void {
  if (settings.dev)
    throw cannotInit(
      'this agent runs with -dev, so it persists nothing',
      'start it with "muster agent -config-dir=DIR -data-dir=DIR" instead',
    )
  if (settings.engine !== 'lmdb' || others.length > 0) {
    const names = others.length === 0 ? '' : `, with ${others.slice(0, 3).join(', ')}`
    throw cannotInit(`this agent is already a server of a cluster${names}`, `${byHandHint}; ${addMachinesHint}`)
  }
  if (settings.acl.enabled || isEncrypted)
    throw cannotInit(
      `this agent already has ${settings.acl.enabled ? 'ACLs' : 'an encryption key'}, which "muster init" did not set up`,
      `${byHandHint}; ${addMachinesHint}`,
    )
  if (hasPersistedToken)
    throw cannotInit(
      'this agent has tokens from an earlier set-up, which would override the new ones',
      'remove acl-tokens.json from its data directory and restart it, then repeat the command',
    )
}

/** Returns the settings of a load that has no errors. */
export function validSettings({ settings, diagnostics }: ConfigLoad): Settings {
  const error = diagnostics.find(({ severity }) => severity === 'error')
  if (error === undefined && settings !== undefined) return settings
  if (error?.code === 'many-addresses' || error?.code === 'no-address') {
    // Only the hint lists the addresses, in quotes.
    const found = (error.hint ?? '').split('"').filter(word => isIP(word) !== 0)
    throw cannotInit(
      `this machine has ${error.code === 'no-address' ? 'no private address' : `several private addresses: ${found.join(', ')}`}`,
      'specify the address that the other machines can reach: muster init -bind=ADDRESS',
    )
  }
  const reason = error === undefined ? '' : `: ${diagnosticLine(error)}`
  throw cannotInit(`the agent's configuration has errors${reason}`, 'fix them; "muster validate DIR" lists them all')
}

type SettingTest = (settings: Settings) => boolean

/** The settings that only the file of `muster init` may set. */
const secrets: Readonly<Record<string, SettingTest>> = {
  'encrypt': ({ encryption }) => encryption.encrypt !== '',
  'acl.tokens.master': ({ acl }) => acl.tokens.initialManagement !== '',
  'acl.tokens.agent': ({ acl }) => acl.tokens.agent !== '',
  'acl.tokens.config_file_service_registration': ({ acl }) => acl.tokens.configFileServiceRegistration !== '',
  'acl.tokens.dns': ({ acl }) => acl.tokens.dns !== '',
}

/** The other settings in the file of `muster init`. Other files may set them only to the same values. */
const protections: Readonly<Record<string, SettingTest>> = {
  'acl.enabled': ({ acl }) => acl.enabled,
  'acl.default_policy': ({ acl }) => acl.defaultPolicy === 'deny',
}

const contradictions: Readonly<Record<string, SettingTest>> = {
  'join_token_file': ({ joinTokenFile }) => joinTokenFile !== '',
  'retry_join': ({ cluster }) => cluster.retryJoin.length > 0,
  'start_join': ({ cluster }) => cluster.startJoin.length > 0,
  'server': ({ server }) => !server,
  'store.etcd.endpoints': ({ engine }) => engine === 'external',
  'bootstrap_expect': ({ engine }) => engine !== 'lmdb',
  'primary_datacenter': isSecondary,
  'encrypt_verify_incoming': ({ encryption }) => !encryption.encryptVerifyIncoming,
  'encrypt_verify_outgoing': ({ encryption }) => !encryption.encryptVerifyOutgoing,
  // With a random HTTP port, `muster init` would not find the agent after the restart.
  'ports.http': ({ ports }) => ports.http === 0,
}

/** @param ownFile the file of `muster init` as the load spells it; undefined if it does not exist yet */
export function assertNoConflict(load: ConfigLoad, ownFile: string | undefined): void {
  const settings = validSettings(load)
  const keysWhere = (tests: typeof secrets, result: boolean): readonly string[] =>
    Object.entries(tests).flatMap(([key, test]) => (test(settings) === result ? key : []))
  const [conflict] = [
    ...keysWhere(contradictions, true),
    ...keysWhere(secrets, true).filter(key => ownFile === undefined || load.settingOrigin(key)?.file !== ownFile),
    ...keysWhere(protections, false).filter(key => load.settingOrigin(key) !== undefined),
  ]
  if (conflict !== undefined) {
    const origin = load.settingOrigin(conflict)
    const where = origin === undefined ? "on the agent's command line" : `at ${fileAndLine(origin)}`
    throw cannotInit(
      `the setting "${conflict.replace('master', 'initial_management')}" ${where} conflicts with "muster init"`,
      `remove it${origin === undefined ? ' and restart the agent' : ''}, then repeat the command`,
    )
  }
  if (ownFile !== undefined && [...keysWhere(secrets, false), ...keysWhere(protections, false)].length > 0)
    throw cannotInit(`${ownFile} exists, but lacks settings that "muster init" writes`, 'give that file another name')
}

/** The settings that the file changes, also indirectly. */
const changedByInit = /^(?:acl\.|encrypt|server$|bootstrap|bind_addr|advertise_addr|serf_[lw]an$|ui_config\.)/

/**
 * Throws if a changed setting is waiting for a restart. The restart of `muster init` would apply that change too, and
 * the agent might then fail or no longer find its data.
 */
export function assertNoPendingRestart(running: Settings, next: Settings): void {
  const { needsRestart } = settingsDifference(running, next, () => undefined)
  const keys = needsRestart.map(({ key }) => key).filter(key => !changedByInit.test(key))
  if (keys.length > 0)
    throw cannotInit(
      `the agent has not applied the changes to ${keys.join(', ')} yet`,
      'restart it, then repeat the command',
    )
}

/** @param bind the flag of the command; '' for none */
export function assertHasBind({ bindAddr }: Settings, bind: string): void {
  if (bind !== '' && bindAddr !== bind)
    throw cannotInit(
      `the agent's configuration already sets bind_addr to ${bindAddr}`,
      'change it there, or omit -bind',
    )
}

/** The command would otherwise report a protection that the operator has removed since. */
export function assertStillDenies({ acl }: Settings): void {
  if (acl.defaultPolicy !== 'deny')
    throw cannotInit(
      '"muster init" has set up this agent, but its acl.default_policy is now "allow"',
      'set it to "deny" and restart the agent, or add machines with "muster join-token create"',
    )
}
