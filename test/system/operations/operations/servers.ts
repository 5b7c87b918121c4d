// Servers that leave or are lost together, lose their data, or are cloned or renamed.
import { until } from '../../../support/until.js'
import {
  addCopy,
  areServersCurrent,
  freeHosts,
  freeNames,
  hasValidFiles,
  isDispensable,
  members,
  readFiles,
  running,
  stateOf,
  type Model,
} from '../model.js'
import { combinations, hostsOf, type Context, type Operation } from '../operation.js'
import { editInitFile, initFile, install, join, replaceServers, waitForServers } from '../procedures.js'
import type { ChangeEntry } from '../rules/changes.js'
import { voterDifferences } from '../rules/state.js'
import { rename, renameMachine, spellingsOf } from './enrollment.js'
import { interrupt, waitIfServer } from './machines.js'

const servers = (model: Model) => (areServersCurrent(model) ? members(model, 'server') : [])

async function recover({ fleet }: Context, host: string): Promise<void> {
  const server = fleet.machine(host)
  const doctor = () => server.attempt('sleep 2; muster doctor', { token: fleet.managementToken })
  await until('muster doctor advises peers.json', async () => (await doctor()).text.includes('peers.json'), 60_000)
  await server.stop()
  const since = new Date().toISOString()
  await server.sh(`mkdir -p data/raft; echo '["${server.host.address}:8300"]' > data/raft/peers.json`)
  await server.start()
  await server.sh('muster ready -wait=1m')
  const changes = () => fleet.get<{ Changes: ChangeEntry[] }>(`/v1/changes?since=${since}`)
  await until(
    'the recovery has left a gap',
    async () => (await changes()).Changes.some(({ Kind }) => Kind === 'gap'),
    40_000,
  )
}

export const serverOperations: readonly Operation[] = [
  {
    // One server survives. The others are replaced, or turn up again with their data.
    name: 'lose-majority',
    weight: 3,
    waits: true,
    choices: model => combinations(hostsOf(servers(model)), ['replace', 'return']),
    apply: (model, survivor, sequel) => {
      for (const server of members(model, 'server')) {
        readFiles(server)
        model.interrupted.add(server.host)
        if (server.host !== survivor && sequel === 'replace') addCopy(model, server, server.host, server.node)
      }
    },
    run: async (context, survivor, sequel) => {
      const { fleet, before, after } = context
      const lost = running(before, 'server').filter(({ host }) => host !== survivor)
      fleet.operatorHost = survivor
      await Promise.all(lost.map(({ host }) => fleet.machine(host).cutPower()))
      await recover(context, survivor)
      if (sequel === 'replace') {
        for (const { node } of lost) await fleet.operate(`muster remove ${node}`)
        return replaceServers(context, hostsOf(lost))
      }
      for (const { host } of lost) {
        await fleet.machine(host).boot()
        await fleet.machine(host).sh('muster ready -wait=2m')
      }
      return waitForServers(fleet, after)
    },
  },
  {
    // The server that leaves last has the data. It is started before or after the others.
    name: 'leave-all',
    weight: 2,
    leavesFederation: true,
    waits: true,
    choices: model => combinations(hostsOf(servers(model)), ['starts-first', 'starts-last']),
    apply: model => {
      for (const { host } of members(model, 'server')) interrupt(model, host)
    },
    run: async ({ fleet, after }, lastHost, order) => {
      const last = fleet.machine(lastHost)
      const others = hostsOf(members(after, 'server'))
        .filter(host => host !== lastHost)
        .map(host => fleet.machine(host))
      for (const server of [...others, last]) {
        await server.sh('muster leave', { token: fleet.managementToken })
        await until('the agent has exited', () => !server.agent.running)
      }
      for (const server of order === 'starts-first' ? [last, ...others] : [...others, last]) await server.start()
      // The addresses with which a server once joined may be gone. Its hint then names this command.
      for (const server of others) await server.sh(`muster ready -wait=20s || muster join ${last.host.address}`)
      for (const server of [last, ...others]) await server.sh('muster ready -wait=1m')
      await waitForServers(fleet, after)
    },
  },
  {
    name: 'lose-store',
    weight: 2,
    waits: true,
    choices: model =>
      combinations(hostsOf(servers(model).filter(one => isDispensable(model, one))), ['SIGTERM', 'power-cut']),
    apply: interrupt,
    run: async (context, host, way) => {
      const server = context.fleet.machine(host)
      await (way === 'SIGTERM' ? server.stop() : server.cutPower())
      await server.sh('rm -r data/etcd')
      await (way === 'SIGTERM' ? server.start() : server.boot())
      await waitIfServer(context, host)
    },
  },
  {
    // The clone must be rejected. The operator then follows its problem, which makes it a server of its own.
    name: 'clone-server',
    weight: 2,
    waits: true,
    choices: model =>
      servers(model).length < 4
        ? combinations(hostsOf(servers(model).filter(hasValidFiles)), freeHosts(model), freeNames(model, 'server'))
        : [],
    apply: (model, from, host, node) => addCopy(model, stateOf(model, from), host, node),
    run: async (context, from, host) => {
      const { fleet, before } = context
      const original = fleet.machine(from)
      const clone = await install(context, host)
      // A disk image is taken at one instant.
      original.agent.pause()
      await clone.sh(`cp -a ${original.path('data')} .`)
      original.agent.resume()
      if (stateOf(before, from).hasInitFile) {
        await clone.sh(`cp -a ${original.path(initFile)} conf`)
        await editInitFile(clone, 'bind_addr', clone.host.address)
      }
      await clone.boot()
      const doctor = () => clone.attempt('sleep 2; muster doctor')
      await until('the clone reports what it is', async () => (await doctor()).text.includes('clone'), 60_000)
      const wrong = await voterDifferences(fleet, before)
      if (wrong.length > 0) throw new Error(`while the clone runs, ${wrong.join(', and ')}`)
      await clone.stop()
      await clone.sh(`rm -rf data/* ${initFile}`)
      await clone.start()
      await join(context, host)
    },
  },
  {
    name: 'rename-server',
    weight: 2,
    choices: model =>
      servers(model)
        .filter(one => hasValidFiles(one) && isDispensable(model, one))
        .flatMap(one => combinations([one.host], [...freeNames(model, 'server'), ...spellingsOf(one)])),
    apply: rename,
    run: renameMachine,
  },
]
