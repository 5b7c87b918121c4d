import fs from 'node:fs'
import {
  addMachine,
  areServersCurrent,
  isSameName,
  members,
  readFiles,
  running,
  stateOf,
  upgraded,
  type MachineState,
  type Model,
} from '../model.js'
import { hostsOf, possibleIf, type Context, type Operation } from '../operation.js'
import { createJoinToken, deployKeys, editInitFile, initFile, install, join, waitForServers } from '../procedures.js'
import { canChangeSecrets, storeManagementToken, withInitFile } from './cluster.js'
import { restart } from './machines.js'

const savedMembers = ({ snapshot }: Model): MachineState[] => (snapshot === undefined ? [] : members(snapshot))
const savedAs = (model: Model, { host, enrollment }: MachineState): MachineState | undefined =>
  savedMembers(model).find(saved => saved.host === host && saved.enrollment === enrollment)

/** The machines whose tokens are not in the snapshot. */
const enrolledSince = (model: Model, role?: string): MachineState[] =>
  members(model, role).filter(machine => savedAs(model, machine) === undefined)

const canRestore = (model: Model): boolean =>
  model.snapshot !== undefined
  && areServersCurrent(model)
  && canChangeSecrets(model)
  // A restore would bring back the tokens of a removed machine that still runs.
  && members(model).length === model.machines.size
  // It would also revoke a permission, which shows only at the next write.
  && members(model).every(one => (savedAs(model, one) ?? one).allowed?.length === one.allowed?.length)
  && upgraded(model).length === running(model).length
  && enrolledSince(model).every(({ status, invalid }) => status === 'running' && invalid.size === 0)

function restore(model: Model): void {
  model.writtenKeys = new Map([...(model.snapshot?.writtenKeys ?? [])].filter(([key]) => !model.declaredKeys.has(key)))
  for (const machine of enrolledSince(model)) {
    machine.enrollment = model.serial
    readFiles(machine)
    model.interrupted.add(machine.host)
  }
}

/** The manual's steps for the machines that were added or removed after the snapshot. */
async function repeatEnrollments(context: Context, role?: string): Promise<void> {
  const { fleet, before } = context
  for (const saved of savedMembers(before).filter(one => one.role === (role ?? one.role)))
    if (!members(before).some(({ node }) => isSameName(node, saved.node)))
      await fleet.operate(`muster remove ${saved.node}`)
  for (const { host, node, hasInitFile } of enrolledSince(before, role))
    await (hasInitFile ? storeManagementToken(context) : join(context, host, `-node=${node}`))
}

export const backupOperations: readonly Operation[] = [
  {
    name: 'snapshot',
    weight: 4,
    waits: true,
    choices: () => possibleIf(true),
    apply: model => {
      model.snapshot = structuredClone({ ...model, snapshot: undefined })
    },
    run: async ({ fleet }) => {
      fleet.backup.snapshot = fleet.machine(fleet.operatorHost).path('../latest.snap')
      fleet.backup.managementToken = fleet.managementToken
      await fleet.operate(`muster snapshot save ${fleet.backup.snapshot}`)
    },
  },
  {
    name: 'restore',
    weight: 7,
    waits: true,
    choices: model => possibleIf(canRestore(model)),
    apply: model => {
      restore(model)
      if (model.managementToken === model.snapshot?.managementToken) return
      model.managementToken = model.snapshot?.managementToken ?? 0
      for (const { host } of withInitFile(model)) restart(model, host)
    },
    run: async context => {
      const { fleet, before, after } = context
      await fleet.operate(`muster snapshot restore ${fleet.backup.snapshot}`)
      fleet.managementToken = fleet.backup.managementToken
      await repeatEnrollments(context)
      if (before.managementToken !== after.managementToken) await storeManagementToken(context)
    },
  },
  {
    name: 'lose-all-servers',
    weight: 4,
    waits: true,
    servesSnapshot: true,
    choices: model =>
      canRestore(model) && running(model).length === model.machines.size ? [['same-address'], ['new-address']] : [],
    apply: model => {
      restore(model)
      model.managementToken = model.snapshot?.managementToken ?? 0
      for (const [at, host] of hostsOf(members(model, 'server')).entries())
        addMachine(model, host, `server${at + 1}`, 'server').hasInitFile = at === 0
    },
    run: async (context, address) => {
      const { fleet, before, after } = context
      const [first = '', ...others] = hostsOf(members(after, 'server'))
      await Promise.all([first, ...others].map(host => fleet.machine(host).cutPower()))
      const server = await install(context, first)
      if (address === 'new-address') await fleet.readdress(first)
      fleet.operatorHost = first
      fleet.managementToken = fleet.backup.managementToken
      fleet.transcript.add(`${first}$ # copy ${initFile} from the backup`)
      fs.writeFileSync(server.path(initFile), fleet.backup.initFile, { mode: 0o600 })
      await editInitFile(server, 'bind_addr', server.host.address)
      await editInitFile(server, 'encrypt', fleet.encryptionKey)
      await editInitFile(server, 'initial_management', fleet.managementToken)
      await server.write('conf/zz-restore.json5', { bind_addr: '127.0.0.1' })
      await server.boot()
      await server.sh(
        `muster init > /dev/null; muster snapshot restore ${fleet.backup.snapshot}; rm conf/zz-restore.json5`,
      )
      await server.restart()
      for (const { host } of address === 'new-address' ? members(before, 'client') : [])
        if (savedAs(before, stateOf(before, host))) await fleet.machine(host).sh(`muster join ${server.host.address}`)
      for (const { node, role } of savedMembers(before))
        if (role === 'server' && node !== 'server1') await server.sh(`muster remove ${node}`)
      await server.sh('muster init', { printsSecret: true })
      for (const host of others) {
        await (await install(context, host, { withKeys: false })).boot()
        await fleet.machine(host).sh(`muster join ${await createJoinToken(fleet, '-server')}`)
        await deployKeys(fleet.machine(host), after)
      }
      await waitForServers(fleet, after)
      await repeatEnrollments(context, 'client')
    },
  },
]
