// Saving a snapshot, and rebuilding the cluster from it.
import fs from 'node:fs'
import {
  addMachine,
  areServersCurrent,
  isSameName,
  members,
  readFiles,
  remoteHosts,
  running,
  stateOf,
  upgraded,
  type MachineState,
  type Model,
} from '../model.js'
import { hostsOf, possibleIf, type Context, type Operation } from '../operation.js'
import { editInitFile, initFile, install, join, replaceServers } from '../procedures.js'
import { canChangeSecrets } from './cluster.js'
import { repairSecondary } from './datacenters.js'
import { restoreKeys } from './restores.js'

const savedMembers = ({ snapshot }: Model): MachineState[] => (snapshot === undefined ? [] : members(snapshot))
const savedAs = (model: Model, { host, enrollment }: MachineState): MachineState | undefined =>
  savedMembers(model).find(saved => saved.host === host && saved.enrollment === enrollment)

/** The machines whose tokens are not in the snapshot. */
const enrolledSince = (model: Model, role?: string): MachineState[] =>
  members(model, role).filter(machine => savedAs(model, machine) === undefined)

const canRebuild = (model: Model): boolean =>
  model.snapshot !== undefined
  && areServersCurrent(model)
  && canChangeSecrets(model)
  // New servers know no removals, so the restore would bring back the tokens of a removed machine that still runs.
  && members(model).length === model.machines.size
  // It would also revoke a permission, which shows only at the next write.
  && members(model).every(one => (savedAs(model, one) ?? one).allowed?.length === one.allowed?.length)
  && upgraded(model).length === running(model).length
  && enrolledSince(model).every(({ status, invalid }) => status === 'running' && invalid.size === 0)

/** The manual's steps for the client machines that were added or removed after the snapshot. */
async function repeatEnrollments(context: Context): Promise<void> {
  const { fleet, before } = context
  for (const saved of savedMembers(before).filter(({ role }) => role === 'client'))
    if (!members(before).some(({ node }) => isSameName(node, saved.node)))
      await fleet.operate(`muster remove ${saved.node}`)
  for (const { host, node } of enrolledSince(before, 'client')) await join(context, host, `-node=${node}`)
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
    name: 'lose-all-servers',
    weight: 4,
    waits: true,
    servesSnapshot: true,
    choices: model =>
      canRebuild(model) && running(model).length === model.machines.size ? [['same-address'], ['new-address']] : [],
    apply: model => {
      restoreKeys(model)
      if (model.secondary !== undefined && model.secondary.tokens !== model.snapshot?.secondary?.tokens)
        model.secondary.tokens = model.serial
      for (const machine of enrolledSince(model)) {
        machine.enrollment = model.serial
        readFiles(machine)
        model.interrupted.add(machine.host)
      }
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
      await replaceServers(context, others)
      await repeatEnrollments(context)
      if (after.secondary !== undefined && address === 'new-address')
        await fleet.machine(remoteHosts[0]).sh(`muster join -wan ${server.host.address}`)
      await repairSecondary(context)
    },
  },
]
