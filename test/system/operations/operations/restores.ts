// A restore into the live cluster. It takes back data, but no enrollment, removal or rotation.
import { until } from '../../../support/until.js'
import type { Fleet } from '../fleet.js'
import { areRunningServersCurrent, running, type Model } from '../model.js'
import { combinations, hostsOf, possibleIf, type Context, type Operation } from '../operation.js'
import { printedFix } from '../procedures.js'
import { differences, type Problem } from '../rules/state.js'
import { createManagementToken, createTokens, withInitFile } from './cluster.js'
import { interrupt, waitIfServer } from './machines.js'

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
 * Restores a snapshot with its ACLs, checks what it must retain, and deletes the tokens that it reports as valid again.
 * @param token the management token that works afterwards
 */
async function restore(fleet: Fleet, file: string, token = fleet.managementToken): Promise<void> {
  const before = await readCredentials(fleet)
  if (before.ofMachines.length === 0) throw new Error('the description of no token names a machine')
  const output = await fleet.operate(`muster snapshot restore -acl ${file} 2>&1`)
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

const canRestore = (model: Model): boolean => model.snapshot !== undefined && areRunningServersCurrent(model)

async function readAcls(fleet: Fleet): Promise<string[]> {
  const lists = ['tokens', 'policies', 'roles', 'join-tokens'].map(list => fleet.get<unknown[]>(`/v1/acl/${list}`))
  return (await Promise.all(lists)).flat().map(object => JSON.stringify(object))
}

/** Kills a server as soon as its restore has deleted the first of many keys that the snapshot lacks. */
async function killRestore(context: Context, host: string): Promise<void> {
  const { fleet } = context
  const { agent } = fleet.machine(host)
  const headers = { 'x-consul-token': fleet.managementToken }
  fleet.transcript.add(`${host}$ # write 19,200 keys below ballast/`)
  for (let batch = 0; batch < 300; batch++) {
    const writes = Array.from({ length: 64 }, (_, at) => ({ KV: { Verb: 'set', Key: `ballast/${batch}/${at}` } }))
    const init = { method: 'PUT', headers, body: JSON.stringify(writes) }
    await until('the keys are written', async () => {
      const response = await agent.api('/v1/txn', init)
      await response.text()
      return response.ok
    })
  }
  const index = (await agent.api('/v1/kv/ballast/0/0', { headers })).headers.get('x-consul-index') ?? ''
  const deleted = agent.api(`/v1/kv/ballast/0/0?index=${index}`, { headers })
  const command = `muster snapshot restore ${fleet.backup.snapshot}`
  const restored = fleet.machine(host).attempt(command, { token: fleet.managementToken })
  if ((await deleted).status !== 404) throw new Error(`the restore has deleted no key: ${(await restored).text}`)
  await agent.crash()
  await restored
  await fleet.machine(host).start()
  await waitIfServer(context, host)
}

export const restoreOperations: readonly Operation[] = [
  {
    name: 'restore',
    weight: 4,
    waits: true,
    choices: model => possibleIf(canRestore(model)),
    apply: restoreKeys,
    run: async ({ fleet }) => {
      const before = await readAcls(fleet)
      await fleet.operate(`muster snapshot restore ${fleet.backup.snapshot}`)
      const wrong = differences('the list of ACL objects', await readAcls(fleet), before)
      if (wrong.length > 0) throw new Error(`after the restore, ${wrong.join('; ')}`)
    },
  },
  {
    name: 'kill-restore',
    weight: 2,
    waits: true,
    choices: model => (canRestore(model) ? combinations(hostsOf(running(model, 'server')), ['repeat', 'undo']) : []),
    apply: (model, host, sequel) => {
      interrupt(model, host)
      if (sequel === 'repeat') restoreKeys(model)
    },
    run: async (context, host, sequel) => {
      const { fleet, after } = context
      await killRestore(context, host)
      let remedy = ''
      for (const server of running(after, 'server'))
        remedy = await until(`${server.host} lists the interrupted restore`, async () => {
          const problems = await fleet.get<(Problem & { Remedy: string })[]>('/v1/agent/problems', server.host)
          return problems.find(({ Code }) => Code === 'restore-incomplete')?.Remedy
        })
      const output = await fleet.operate('muster snapshot save mix.snap 2>&1 || true')
      if (!output.includes('409')) throw new Error(`the save of a mixed state printed: ${output}`)
      const command =
        sequel === 'undo'
          ? printedFix(remedy, 'muster snapshot restore')
          : `muster snapshot restore ${fleet.backup.snapshot}`
      await fleet.machine(host).sh(command, { token: fleet.managementToken })
      const ballast = Number(await fleet.operate('muster kv get -keys -separator= ballast/ | wc -l'))
      if (ballast !== (sequel === 'undo' ? 19_200 : 0)) throw new Error(`${ballast} keys are below ballast/`)
      await fleet.operate('muster kv delete -recurse ballast/')
    },
  },
  {
    name: 'restore-acl',
    weight: 4,
    waits: true,
    choices: model => possibleIf(canRestore(model)),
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
