// A secondary datacenter with one server and one enrolled client agent. Its queries fail over to the primary.
import { program } from '../../../support/agent-process.js'
import { until } from '../../../support/until.js'
import type { Fleet } from '../fleet.js'
import type { Machine } from '../machine.js'
import { areServersCurrent, remoteHosts, running } from '../model.js'
import { combinations, possibleIf, type Context, type Operation } from '../operation.js'

const [serverHost, clientHost] = remoteHosts

const failoverQuery = {
  name: '',
  template: { type: 'name_prefix_match' },
  service: { service: '${name.full}', failover: { datacenters: ['dc1'] } },
}

async function bootRemote(fleet: Fleet, host: string, settings: object): Promise<Machine> {
  const machine = await fleet.addMachine(host)
  machine.installProgram(program)
  await machine.write('hostname', `remote-${host}`)
  await machine.write('conf/00-agent.json', {
    client_addr: '0.0.0.0',
    performance: { leave_drain_time: '100ms' },
    ...settings,
  })
  await machine.boot()
  return machine
}

/** Runs a command in the secondary datacenter, once the management token has been replicated. */
async function operateRemote(fleet: Fleet, command: string): Promise<string> {
  const server = fleet.machine(serverHost)
  const token = fleet.managementToken
  await until('dc2 accepts the management token', () => fleet.get('/v1/acl/token/self', serverHost))
  return server.sh(command, { token, printsSecret: true })
}

/** The primary stores the agent tokens of the secondary's server. */
async function deleteRemoteTokens(fleet: Fleet): Promise<void> {
  for (const { AccessorID, Description } of await fleet.get<Record<string, string>[]>('/v1/acl/tokens'))
    if (Description?.includes('remote-') === true) await fleet.operate(`muster acl token delete -id ${AccessorID}`)
}

/** After a total loss of the primary, replaces the tokens that the snapshot lacks, or has of an earlier secondary. */
export async function repairSecondary({ fleet, before, after }: Context): Promise<void> {
  if (after.secondary !== undefined && after.secondary.tokens === before.secondary?.tokens) return
  await deleteRemoteTokens(fleet)
  if (after.secondary !== undefined) await operateRemote(fleet, 'muster acl agent-tokens')
}

export const datacenterOperations: readonly Operation[] = [
  {
    name: 'add-datacenter',
    weight: 3,
    waits: true,
    choices: model => possibleIf(model.secondary === undefined && areServersCurrent(model)),
    apply: model => {
      model.secondary = { tokens: model.serial, isServing: true }
    },
    run: async ({ fleet, after }) => {
      const tokens = { replication: fleet.replicationToken }
      const server = await bootRemote(fleet, serverHost, {
        server: true,
        bootstrap_expect: 1,
        bind_addr: '0.0.0.0',
        datacenter: 'dc2',
        primary_datacenter: 'dc1',
        encrypt: fleet.encryptionKey,
        retry_join_wan: running(after, 'server')
          .slice(0, 1)
          .map(({ host }) => fleet.machine(host).host.address),
        acl: { enabled: true, default_policy: 'deny', enable_token_replication: true, tokens },
        prepared_queries: [failoverQuery],
      })
      const client = await bootRemote(fleet, clientHost, { service: { name: 'web', port: 80 } })
      await server.sh('muster ready -wait=1m')
      await operateRemote(fleet, 'muster acl agent-tokens')
      const token = await operateRemote(fleet, 'muster join-token create')
      await client.sh(`muster join ${fleet.addSecret(token, 'a join token')}`)
    },
  },
  {
    // While the only instance of `web` in the secondary is in maintenance, the query for `web` fails over too.
    name: 'maint-remote',
    weight: 4,
    waits: true,
    choices: ({ secondary }) => (secondary === undefined ? [] : [[secondary.isServing ? 'enable' : 'disable']]),
    apply: ({ secondary }, action) => {
      if (secondary !== undefined) secondary.isServing = action === 'disable'
    },
    run: ({ fleet }, action) => fleet.machine(clientHost).sh(`muster maint -${action} -service=web`),
  },
  {
    name: 'restart-remote',
    weight: 2,
    choices: ({ secondary }) => (secondary === undefined ? [] : combinations(remoteHosts)),
    apply: (model, host) => model.restarted.add(host),
    run: ({ fleet }, host) => fleet.machine(host).restart(),
  },
  {
    name: 'remove-datacenter',
    weight: 3,
    waits: true,
    choices: ({ secondary }) => possibleIf(secondary !== undefined),
    apply: model => {
      model.secondary = undefined
    },
    run: async ({ fleet }) => {
      await fleet.machine(clientHost).cutPower()
      await operateRemote(fleet, 'muster leave')
      await fleet.machine(serverHost).cutPower()
      await deleteRemoteTokens(fleet)
    },
  },
]
