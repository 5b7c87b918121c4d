// An agent restarts on a disk that fails, and must recover by itself once the operator has repaired the disk.
// @requires root
import fs from 'node:fs'
import { run } from '../../../support/run.js'
import { until } from '../../../support/until.js'
import type { Machine } from '../machine.js'
import { isDispensable, upgraded, type Model } from '../model.js'
import { combinations, hostsOf, type Context, type Operation } from '../operation.js'
import { restart, waitIfServer } from './machines.js'

const choices = (model: Model): string[][] =>
  combinations(hostsOf(upgraded(model).filter(one => one.role === 'client' || isDispensable(model, one))))

/** Runs outside the machine, where each command has mounts of its own. The agent inherits the mounts when it starts. */
async function onHost({ fleet }: Context, machine: Machine, command: string): Promise<void> {
  fleet.transcript.add(`${machine.agent.name}$ ${command}`)
  const { code, err } = await run('sh', ['-ec', `cd "$0"; ${command}`, machine.directory])
  if (code !== 0) throw new Error(`"${command}" for ${machine.agent.name} exited with ${code}: ${err}`)
}

/** Reads the log, because a server without a catalog cannot resolve the token of a request for its problems. */
async function startAndRepair(machine: Machine, repair: () => Promise<void>): Promise<void> {
  const { agent } = machine
  const from = agent.output.length
  await machine.start()
  await until(`${agent.name} reports the failed write`, () => agent.output.includes('failed to write a file', from))
  await repair()
  await until(`${agent.name} writes again`, () => agent.output.includes('files can be written again', from))
}

export const diskOperations: readonly Operation[] = [
  {
    // The data moves to a tmpfs for this step, which then shrinks to the size of the data.
    name: 'full-disk',
    weight: 2,
    waits: true,
    choices,
    apply: restart,
    run: async (context, host) => {
      const machine = context.fleet.machine(host)
      const sh = (command: string): Promise<void> => onHost(context, machine, command)
      await machine.stop('SIGUSR2')
      await sh('mv data data.old; mkdir data; mount -t tmpfs -o size=2g,mode=700 tmpfs data')
      try {
        await sh('cp -a data.old/. data; rm -r data.old')
        const { blocks, bfree, bsize } = fs.statfsSync(machine.path('data'))
        await sh(`mount -o remount,size=${(blocks - bfree) * bsize} data`)
        await startAndRepair(machine, () => sh('mount -o remount,size=2g data'))
        await waitIfServer(context, host)
        await machine.stop('SIGUSR2')
        await sh('cp -a data data.new; find data -mindepth 1 -delete')
      } finally {
        await sh('umount -l data')
      }
      await sh('rmdir data; mv data.new data')
      await machine.start()
      await waitIfServer(context, host)
    },
  },
  {
    name: 'read-only-disk',
    weight: 2,
    waits: true,
    choices,
    apply: restart,
    run: async (context, host) => {
      const machine = context.fleet.machine(host)
      const sh = (command: string): Promise<void> => onHost(context, machine, command)
      await machine.stop('SIGUSR2')
      await sh('mount --bind -o ro data data')
      try {
        await startAndRepair(machine, () =>
          sh(`nsenter --mount --target ${machine.agent.pid} mount -o remount,bind,rw "$PWD/data"`),
        )
      } finally {
        await sh('umount -l data')
      }
      await waitIfServer(context, host)
    },
  },
]
