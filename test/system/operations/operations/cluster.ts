// Operations on the servers and on the secrets of the cluster.
import { until } from '../../../support/until.js'
import type { Fleet } from '../fleet.js'
import {
  addMachine,
  freeHosts,
  freeNames,
  localServices,
  members,
  pools,
  readFiles,
  running,
  upgraded,
  type Model,
} from '../model.js'
import { keyPrefix } from '../observer.js'
import { combinations, possibleIf, type Context, type Operation } from '../operation.js'
import { deployKeys, editInitFile, initFile, install, join, serviceDirectory, waitForServers } from '../procedures.js'
import { restart, restartAgent } from './machines.js'

const applicationRules = [
  ...['node', 'agent'].map(kind => `${kind}_prefix "" { policy = "read" }`),
  ...['service', 'key', 'session'].map(kind => `${kind}_prefix "" { policy = "write" }`),
].join(' ')

const areServersUp = (model: Model): boolean => running(model, 'server').length === members(model, 'server').length
export const withInitFile = (model: Model) => members(model).filter(({ hasInitFile }) => hasInitFile)

/** An agent does not start if its secrets have changed while another file is invalid. */
export const canChangeSecrets = (model: Model): boolean =>
  areServersUp(model)
  && members(model).every(
    ({ hasInitFile, status, invalid }) => invalid.size === 0 || (status !== 'off' && !hasInitFile),
  )

/** Creates the tokens of the applications and of the replication. Each always gets the same accessor ID. */
export async function createTokens(fleet: Fleet): Promise<void> {
  const put = (kind: string, body: object) =>
    fleet.machine(fleet.operatorHost).put(`/v1/acl/${kind}`, body, { token: fleet.managementToken, printsSecret: true })
  await put('policy', { Name: 'app', Rules: applicationRules })
  await put('policy', { Name: 'replication', Rules: 'acl = "write"' })
  for (const [at, SecretID] of [fleet.replicationToken, ...fleet.applicationTokens.values()].entries()) {
    const AccessorID = `${String(at).padStart(8, 'a')}-0000-4000-8000-000000000000`
    await put('token', { AccessorID, SecretID, Policies: [{ Name: at === 0 ? 'replication' : 'app' }] })
  }
}

export async function createManagementToken(fleet: Fleet): Promise<void> {
  const create = 'muster acl token create -policy-name global-management -token-sink-file new.token > /dev/null'
  const token = await fleet.operate(`${create}; cat new.token; rm new.token`, { printsSecret: true })
  fleet.managementToken = fleet.addSecret(token, 'the management token')
}

/** Writes the current management token into the file of `muster init`. */
async function storeManagementToken(context: Context): Promise<void> {
  for (const { host } of withInitFile(context.after)) {
    await editInitFile(context.fleet.machine(host), 'initial_management', context.fleet.managementToken)
    await restartAgent(context, host)
    await context.fleet.machine(host).sh('muster init', { printsSecret: true })
  }
}

export const clusterOperations: readonly Operation[] = [
  {
    name: 'init',
    weight: 0,
    choices: model => (model.machines.size === 0 ? [['m1']] : []),
    apply: (model, host) => {
      addMachine(model, host, 'server1', 'server').hasInitFile = true
    },
    run: async (context, host) => {
      const { fleet } = context
      const server = await install(context, host)
      await server.boot()
      await server.sh('muster init', { printsSecret: true })
      fleet.backup.initFile = server.read(initFile)
      const setting = (key: string): string => new RegExp(`${key}: "(.*)"`).exec(fleet.backup.initFile)?.[1] ?? ''
      fleet.managementToken = fleet.addSecret(setting('initial_management'), 'the management token')
      fleet.encryptionKey = fleet.addSecret(setting('encrypt'), 'the encryption key')
      fleet.backup.firstSnapshot = server.path(
        await until('a snapshot is saved', () => server.sh('ls backups/*.snap | tail -1')),
      )
      await createTokens(fleet)
    },
  },
  {
    name: 'add-server',
    weight: 3,
    choices: model =>
      areServersUp(model) && members(model, 'server').length < 4
        ? combinations(freeHosts(model), freeNames(model, 'server'), ['files-first', 'files-last', 'last-release'])
        : [],
    apply: (model, host, node, variant) => {
      const servers = members(model, 'server')
      // A single server restarts to copy its catalog to etcd.
      if (servers.length === 1) for (const first of servers) restart(model, first.host)
      addMachine(model, host, node, 'server').runsLastRelease = variant === 'last-release'
    },
    run: async (context, host, _node, variant) => {
      const server = await install(context, host, { withKeys: variant === 'files-first' })
      await server.boot()
      await join(context, host)
      if (variant !== 'files-first') await deployKeys(server, context.after)
    },
  },
  {
    name: 'transfer-leader',
    weight: 1,
    waits: true,
    choices: model => possibleIf(areServersUp(model)),
    run: ({ fleet }) => fleet.operate('muster operator raft transfer-leader'),
  },
  {
    name: 'restart-all',
    weight: 2,
    choices: model =>
      upgraded(model).length === running(model).length
        ? combinations(['servers', 'agents'], ['restart', 'power-cut'])
        : [],
    apply: (model, which) => {
      for (const machine of running(model, which === 'servers' ? 'server' : undefined)) {
        readFiles(machine)
        model.interrupted.add(machine.host)
      }
    },
    run: async ({ fleet, after }, _which, way) => {
      const machines = [...after.interrupted].map(host => fleet.machine(host))
      await Promise.all(machines.map(one => (way === 'restart' ? one.stop('SIGUSR2') : one.cutPower())))
      await Promise.all(machines.map(one => (way === 'restart' ? one.start() : one.boot())))
      for (const machine of machines) await machine.sh('muster ready -wait=1m')
      await waitForServers(fleet, after)
    },
  },
  {
    name: 'rotate-key',
    weight: 2,
    waits: true,
    choices: model => possibleIf(canChangeSecrets(model)),
    apply: model => {
      for (const machine of members(model)) machine.hasOldKey = machine.status === 'off'
    },
    run: async ({ fleet, after }) => {
      const previous = fleet.encryptionKey
      const key = fleet.addSecret(await fleet.operate('muster keygen', { printsSecret: true }), 'the encryption key')
      for (const flag of [`-install ${key}`, `-use ${key}`, `-remove ${previous}`])
        await fleet.operate(`muster keyring ${flag}`)
      fleet.encryptionKey = key
      for (const { host } of withInitFile(after)) await editInitFile(fleet.machine(host), 'encrypt', key)
    },
  },
  {
    name: 'rotate-management-token',
    weight: 1,
    choices: model => possibleIf(canChangeSecrets(model)),
    apply: model => {
      model.managementToken = model.serial
      for (const { host } of withInitFile(model)) restart(model, host)
    },
    run: async context => {
      const { fleet } = context
      const previous = await fleet.operate(`muster acl token read -self > self; sed -n 's/^AccessorID: *//p' self`)
      await createManagementToken(fleet)
      await fleet.operate(`muster acl token delete -id ${previous}`)
      await storeManagementToken(context)
    },
  },
  {
    name: 'clean-up',
    weight: 0,
    waits: true,
    choices: () => possibleIf(true),
    apply: model => {
      for (const { host, declared, registered, invalid, maintenance } of running(model)) {
        for (const collection of [declared, registered, invalid, maintenance]) collection.clear()
        model.interrupted.add(host)
      }
      model.declaredKeys.clear()
      model.writtenKeys.clear()
    },
    run: async ({ fleet, before, after }) => {
      for (const key of before.writtenKeys.keys()) await fleet.operate(`muster kv delete ${keyPrefix}${key}`)
      for (const state of running(before)) {
        const machine = fleet.machine(state.host)
        for (const id of localServices(state).keys())
          if (state.registered.has(id)) await machine.put(`/v1/agent/service/deregister/${id}`)
        if (state.role === 'server') await deployKeys(machine, after)
        await machine.sh(`cd ${serviceDirectory(state)}; rm -f ${pools.files.join(' ')}`)
        // Without a reload, the deleted files would stay in effect for a few seconds after the maintenance has ended.
        if (state.maintenance.has('node')) await machine.sh('muster reload; muster maint -disable')
      }
    },
  },
]
