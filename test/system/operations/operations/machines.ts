// What happens to a machine that retains its identity.
import { program } from '../../../support/agent-process.js'
import { isDispensable, members, namesFor, readFiles, running, stateOf, upgraded, type Model } from '../model.js'
import { combinations, hostsOf, type Context, type Operation } from '../operation.js'
import { deployKeys, editInitFile, waitForServers } from '../procedures.js'

const ways = ['clean', 'power-cut']
const dispensable = (model: Model) => upgraded(model).filter(one => isDispensable(model, one))

export function interrupt(model: Model, host: string): void {
  readFiles(stateOf(model, host))
  model.interrupted.add(host)
}

export function restart(model: Model, host: string): void {
  readFiles(stateOf(model, host))
  model.restarted.add(host)
}

const powerOff = ({ fleet }: Context, host: string, way: string): Promise<void> =>
  way === 'clean' ? fleet.machine(host).shutDown() : fleet.machine(host).cutPower()

export async function waitIfServer({ fleet, after }: Context, host: string): Promise<void> {
  if (stateOf(after, host).role !== 'server') return
  await fleet.machine(host).sh('muster ready -wait=1m')
  await waitForServers(fleet, after)
}

async function boot(context: Context, host: string): Promise<void> {
  await context.fleet.machine(host).boot()
  await waitIfServer(context, host)
}

export async function restartAgent(context: Context, host: string): Promise<void> {
  await context.fleet.machine(host).restart()
  await waitIfServer(context, host)
}

export const machineOperations: readonly Operation[] = [
  {
    name: 'restart',
    weight: 4,
    choices: model => combinations(hostsOf(upgraded(model))),
    apply: restart,
    run: restartAgent,
  },
  {
    name: 'upgrade',
    weight: 12,
    choices: model => combinations(hostsOf(running(model).filter(one => one.runsLastRelease))),
    apply: (model, host) => {
      stateOf(model, host).runsLastRelease = false
      restart(model, host)
    },
    run: (context, host) => {
      context.fleet.machine(host).installProgram(program)
      return restartAgent(context, host)
    },
  },
  {
    name: 'kill',
    weight: 2,
    choices: model => combinations(hostsOf(upgraded(model))),
    apply: interrupt,
    run: async (context, host) => {
      await context.fleet.machine(host).stop('SIGKILL')
      await context.fleet.machine(host).start()
      await waitIfServer(context, host)
    },
  },
  {
    name: 'reboot',
    weight: 3,
    choices: model => combinations(hostsOf(upgraded(model)), ways),
    apply: interrupt,
    run: async (context, host, way) => {
      await powerOff(context, host, way)
      await boot(context, host)
    },
  },
  {
    name: 'power-off',
    weight: 3,
    choices: model => combinations(hostsOf(dispensable(model)), ways),
    apply: (model, host) => {
      stateOf(model, host).status = 'off'
      model.interrupted.add(host)
    },
    run: powerOff,
  },
  {
    // A server starts with the keys that its files had, and then gets the current files.
    name: 'power-on',
    weight: 8,
    choices: model => combinations(hostsOf(members(model).filter(({ status }) => status === 'off'))),
    apply: (model, host) => {
      Object.assign(stateOf(model, host), { status: 'running', hasOldKey: false }).invalid.delete('keys.json')
      interrupt(model, host)
    },
    run: async (context, host) => {
      const { fleet, before, after } = context
      const machine = fleet.machine(host)
      if (stateOf(before, host).hasOldKey) {
        const encrypt = await fleet.operate(`echo ${fleet.encryptionKey} | muster keygen -join -`, {
          printsSecret: true,
        })
        await machine.write('conf/key.json', { encrypt: fleet.addSecret(encrypt, 'a join key') })
        await machine.sh('rm data/serf/local.keyring')
      }
      await boot(context, host)
      if (stateOf(after, host).role === 'server') await deployKeys(machine, after)
    },
  },
  {
    // The tokens are bound to the node name, so the agent retains it. The host name may be that of another node.
    name: 'set-host-name',
    weight: 2,
    choices: model =>
      upgraded(model).flatMap(one => (one.hasTokenFile ? [] : combinations([one.host], namesFor(one.role)))),
    apply: interrupt,
    run: async (context, host, name) => {
      await context.fleet.machine(host).write('hostname', name)
      await powerOff(context, host, 'clean')
      await boot(context, host)
    },
  },
  {
    name: 'readdress',
    weight: 2,
    choices: model =>
      dispensable(model).flatMap(({ host, hasInitFile, invalid }) => {
        // `muster init` writes the address into its file, and no setting changes while another file is invalid.
        if (hasInitFile) return invalid.size === 0 ? [[host, 'stopped']] : []
        return combinations([host], ['running', 'stopped'])
      }),
    apply: interrupt,
    run: async (context, host, agentState) => {
      const machine = context.fleet.machine(host)
      if (agentState === 'stopped') await machine.stop()
      await context.fleet.readdress(host)
      if (stateOf(context.after, host).hasInitFile) await editInitFile(machine, 'bind_addr', machine.host.address)
      if (agentState === 'stopped') await machine.start()
      await context.fleet.operate(
        `timeout 60 sh -c 'until muster members | grep -q " ${machine.host.address}:.* alive"; do sleep 2; done'`,
      )
      await waitIfServer(context, host)
    },
  },
]
