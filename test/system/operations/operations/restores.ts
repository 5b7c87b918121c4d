// A restore into the live cluster. It takes back data, but no enrollment, removal or rotation.
import type { Fleet } from '../fleet.js'
import { areRunningServersCurrent, type Model } from '../model.js'
import { possibleIf, type Operation } from '../operation.js'
import { differences, type Problem } from '../rules/state.js'
import { createManagementToken, createTokens, withInitFile } from './cluster.js'

export function restoreKeys(model: Model): void {
  model.writtenKeys = new Map([...(model.snapshot?.writtenKeys ?? [])].filter(([key]) => !model.declaredKeys.has(key)))
}

/** If no server's file names the management token, it is replaced like any other token. */
const losesManagementToken = (model: Model): boolean =>
  withInitFile(model).length === 0 && model.managementToken !== model.snapshot?.managementToken

interface Token {
  readonly AccessorID: string
  readonly Description: string
  readonly Policies?: readonly { readonly Name: string }[]
  readonly ServiceIdentities?: unknown
  readonly NodeIdentities?: unknown
}

async function validJoinTokens(fleet: Fleet): Promise<string[]> {
  const tokens = await fleet.get<{ ID: string; Status: string }[]>('/v1/acl/join-tokens')
  return tokens.flatMap(({ ID, Status }) => (Status === 'valid' ? ID : []))
}

async function readCredentials(fleet: Fleet) {
  const tokens = await fleet.get<Token[]>('/v1/acl/tokens')
  return {
    /** The agent tokens of the primary datacenter, with their permissions. */
    ofMachines: tokens
      .filter(({ Description }) => /\b(server|web-|db-)\d\b/i.test(Description))
      .map(({ AccessorID, Description, Policies = [], ServiceIdentities, NodeIdentities }) =>
        JSON.stringify([AccessorID, Description, Policies.map(({ Name }) => Name), ServiceIdentities, NodeIdentities]),
      ),
    /** By ID, the command that deletes each valid token and join token. */
    deletions: new Map([
      ...tokens.map(({ AccessorID }) => [AccessorID, `muster acl token delete -id=${AccessorID}`] as const),
      ...(await validJoinTokens(fleet)).map(id => [id, `muster join-token revoke ${id}`] as const),
    ]),
  }
}

/**
 * Restores a snapshot, checks what it must retain, and deletes the tokens that it reports as valid again.
 * @param token the management token that works afterwards
 */
async function restore(fleet: Fleet, file: string, token = fleet.managementToken): Promise<void> {
  const before = await readCredentials(fleet)
  if (before.ofMachines.length === 0) throw new Error('the description of no token names a machine')
  const output = await fleet.operate(`muster snapshot restore ${file} 2>&1`)
  const isTokenRevived = token !== fleet.managementToken
  fleet.managementToken = token
  const bootstrap = await fleet.machine(fleet.operatorHost).agent.api('/v1/acl/bootstrap', { method: 'PUT' })
  if (bootstrap.status !== 403)
    throw new Error(`after the restore, an ACL bootstrap gets the status ${bootstrap.status}`)
  const after = await readCredentials(fleet)
  const revived = new Map([...after.deletions].filter(([id]) => !before.deletions.has(id)))
  const warnings = (await fleet.get<Problem[]>('/v1/agent/problems')).filter(one => one.Code === 'acl-tokens-revived')
  const idsIn = (text: string): string[] => [...after.deletions.keys()].filter(id => text.includes(id))
  const wrong = [
    ...differences('the list of agent tokens', after.ofMachines, before.ofMachines),
    ...differences("the command's list of revived tokens", idsIn(output), [...revived.keys()]),
    ...differences('the warning acl-tokens-revived', idsIn(JSON.stringify(warnings)), [...revived.keys()]),
  ]
  if (wrong.length > 0) throw new Error(`after the restore, ${wrong.join('; ')}`)
  if (isTokenRevived) await createManagementToken(fleet)
  for (const command of revived.values()) await fleet.operate(command)
}

export const restoreOperations: readonly Operation[] = [
  {
    name: 'restore',
    weight: 7,
    waits: true,
    choices: model => possibleIf(model.snapshot !== undefined && areRunningServersCurrent(model)),
    apply: model => {
      restoreKeys(model)
      if (losesManagementToken(model)) model.managementToken = model.serial
    },
    run: ({ fleet, before }) =>
      restore(fleet, fleet.backup.snapshot, losesManagementToken(before) ? fleet.backup.managementToken : undefined),
  },
  {
    // The first scheduled snapshot is older than the tokens of the applications, so the operator creates them again.
    name: 'restore-first-snapshot',
    weight: 1,
    waits: true,
    choices: model => possibleIf(withInitFile(model).length > 0 && areRunningServersCurrent(model)),
    apply: model => {
      model.writtenKeys.clear()
    },
    run: async ({ fleet }) => {
      await restore(fleet, fleet.backup.firstSnapshot)
      await createTokens(fleet)
    },
  },
  {
    // The oldest one is the most likely to be in the snapshot.
    name: 'revoke-join-token',
    weight: 2,
    waits: true,
    choices: () => possibleIf(true),
    run: async ({ fleet }) => {
      const [oldest] = await validJoinTokens(fleet)
      if (oldest !== undefined) await fleet.operate(`muster join-token revoke ${oldest}`)
    },
  },
]
