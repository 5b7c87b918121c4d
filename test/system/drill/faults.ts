// @requires strace
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../support/until.js'
import type { Deployment } from './deployment.js'
import type { Fault, Targets, TargetSelector } from './fault.js'
import { flappingService, flood, shortOfCpu, thinLink } from './load-faults.js'
import { clonedMachine, readdressedMachine, rebootedMachine } from './machine-faults.js'
import { clients, remote, servers } from './expectations.js'

const leader: TargetSelector = targets => [targets.leader]
const follower: TargetSelector = targets => [targets.follower]
const client: TargetSelector = targets => [targets.client]
const allServers: TargetSelector = () => servers
const otherServers = (name: string): readonly string[] => servers.filter(other => other !== name)
const each = (names: readonly string[], run: (name: string) => Promise<void>) => Promise.all(names.map(run))

const stopped = (how: Parameters<Deployment['stop']>[1], pick: TargetSelector): NonNullable<Fault['inject']> => {
  return async (deployment, targets) => {
    // Consul is restarted as its package does it.
    const signal = how === 'SIGUSR2' && deployment.product.isConsul === true ? 'SIGTERM' : how
    await each(pick(targets), name => deployment.stop(name, signal))
    return () => each(pick(targets), name => deployment.start(name))
  }
}

const kill = (name: string, pick: TargetSelector): Fault => ({
  name,
  impact: targets => ({ down: pick(targets) }),
  inject: stopped('crash', pick),
})

const restart = (name: string, pick: TargetSelector): Fault => ({
  name,
  impact: targets => ({ restarting: pick(targets) }),
  inject: stopped('SIGUSR2', pick),
  seconds: 12,
})

const freeze = (name: string, pick: TargetSelector): Fault => ({
  name,
  impact: targets => ({ down: pick(targets) }),
  inject: (deployment, targets) => {
    for (const one of pick(targets)) {
      deployment.upSince.set(one, Infinity)
      deployment.agent(one).pause()
    }
    return Promise.resolve(() =>
      each(pick(targets), one => {
        deployment.agent(one).resume()
        deployment.upSince.set(one, performance.now())
        return Promise.resolve()
      }),
    )
  },
})

const fullDisk = (name: string, pick: TargetSelector): Fault => ({
  name,
  impact: targets => ({ withoutStore: pick(targets) }),
  inject: async (deployment, targets) => {
    const [file = ''] = pick(targets).map(one => path.join(deployment.agent(one).dataDir, 'filler'))
    const { bavail, bsize } = fs.statfsSync(path.dirname(file))
    await once(
      spawn('head', ['-c', String(bavail * bsize * 2), '/dev/zero'], {
        stdio: ['ignore', fs.openSync(file, 'w'), 'ignore'],
      }),
      'exit',
    )
    return async () => {
      fs.truncateSync(file)
      await fs.promises.rm(file)
    }
  },
})

const cut = (
  name: string,
  pairs: (targets: Targets) => readonly [from: readonly string[], to: readonly string[]],
  { oneWay = false } = {},
): Fault => ({
  name,
  impact: targets => {
    const [from, to] = pairs(targets)
    const forward = from.flatMap(a => to.flatMap(b => (a === b ? [] : [[a, b] as const])))
    return { cuts: oneWay ? forward : [...forward, ...forward.map(([a, b]) => [b, a] as const)] }
  },
})

const slowFlush: Fault = {
  name: "a flush of 15 s on the leader's disk",
  impact: targets => ({ withoutStore: [targets.leader] }),
  seconds: 15,
  inject: (deployment, targets) => {
    const { etcd, pid } = deployment.agent(targets.leader)
    const delay = ['-e', 'trace=fdatasync', '-e', 'inject=fdatasync:delay_enter=15000000']
    const tracer = spawn('strace', ['-f', '-qq', '-o', '/dev/null', ...delay, '-p', String(etcd[0] ?? pid)])
    const exited = once(tracer, 'exit')
    return Promise.resolve(async () => {
      if (!tracer.kill()) throw new Error('strace ended early, so the disk was not slow')
      await exited
    })
  },
}

const expiringToken: Fault = {
  name: 'the agent token of a client agent expires',
  impact: targets => ({ withoutToken: [targets.client] }),
  prepare: async (deployment, { client: name }) => {
    const { SecretID } = await createAgentToken(deployment, name, { ExpirationTTL: '61s' })
    await deployment.request(name, 'PUT', '/v1/agent/token/agent', { Token: SecretID })
    await sleep(61_000)
  },
  inject: (deployment, { client: name }) =>
    Promise.resolve(async () => {
      const { SecretID } = await until('a token is created', () => createAgentToken(deployment, name, {}))
      await until('the agent token is set', async () => {
        await deployment.request(name, 'PUT', '/v1/agent/token/agent', { Token: SecretID })
        return true
      })
    }),
}

async function createAgentToken(deployment: Deployment, name: string, fields: object): Promise<{ SecretID: string }> {
  const Rules = `node "${name}" { policy = "write" } service_prefix "" { policy = "read" }`
  const policy = { Name: `${name}-${Math.round(performance.now())}`, Rules }
  await deployment.request(name, 'PUT', '/v1/acl/policy', policy)
  return deployment.request(name, 'PUT', '/v1/acl/token', { Policies: [{ Name: policy.Name }], ...fields })
}

/** Restarts each agent on the built muster, or on Consul. An earlier release makes this an upgrade. */
export const rollingUpgrade: Fault = {
  name: 'a rolling upgrade',
  impact: () => ({ isRolling: true }),
  seconds: 0,
  inject: async deployment => {
    const { isConsul = false } = deployment.product
    for (const name of [...servers, ...clients]) {
      const agent = deployment.agent(name)
      // As the packages do it.
      await deployment.stop(name, isConsul ? 'SIGTERM' : 'SIGUSR2')
      if (!isConsul) agent.command = undefined
      await deployment.start(name)
      await until('the agent serves', () => deployment.request(name, 'GET', '/v1/catalog/nodes'), 15_000).catch(() => 0)
    }
    return () => Promise.resolve()
  },
}

const allAgents = [...servers, ...clients, remote]

export const faults: readonly Fault[] = [
  kill('a client agent is killed', client),
  kill('the leader is killed', leader),
  freeze('a client agent freezes', client),
  freeze('a follower freezes', follower),
  freeze('the leader freezes', leader),
  restart('a client agent restarts in 12 s', client),
  restart('the leader restarts in 12 s', leader),
  rebootedMachine,
  clonedMachine,
  readdressedMachine,
  slowFlush,
  fullDisk("the leader's disk is full", leader),
  fullDisk("a client agent's disk is full", client),
  cut('a client agent is cut off from all others', targets => [[targets.client], allAgents]),
  cut('a client agent is cut off from the servers', targets => [[targets.client], servers]),
  cut('one-way cut from a client agent to the servers', targets => [[targets.client], servers], { oneWay: true }),
  cut('all client agents are cut off from the servers', () => [clients, servers]),
  cut('all client agents are cut off from a follower', targets => [clients, [targets.follower]]),
  cut('a follower is cut off from the other servers', targets => [[targets.follower], servers]),
  cut('the leader is cut off from the other servers', targets => [[targets.leader], servers]),
  cut('one-way cut from the leader to a follower', targets => [[targets.leader], [targets.follower]], { oneWay: true }),
  cut('the datacenters are cut off from each other', () => [[remote], servers]),
  cut('a follower is cut off from the other datacenter', targets => [[remote], [targets.follower]]),
  { name: 'a client agent loses 20 % of its packets', impact: targets => ({ lossy: [targets.client] }) },
  { name: 'the leader loses 20 % of its packets', impact: targets => ({ lossy: [targets.leader] }) },
  kill('the quorum is lost', targets => otherServers(targets.follower)),
  kill('all servers are killed', allServers),
  expiringToken,
  shortOfCpu,
  flood('an application floods a client agent', client),
  flood('an application floods the leader', leader),
  flappingService,
  thinLink,
  rollingUpgrade,
]

/** The faults whose name matches `DRILL_FAULTS`, or all. */
export const selectedFaults = (): readonly Fault[] =>
  faults.filter(({ name }) => new RegExp(process.env.DRILL_FAULTS ?? '').test(name))

export function faultNamed(name: string): Fault {
  const fault = faults.find(one => one.name === name)
  if (fault === undefined) throw new Error(`there is no fault "${name}"`)
  return fault
}

/** Whether two faults can be active at once, which requires that they affect different processes and disks. */
export function canCoincide(a: Fault, b: Fault, targets: Targets): boolean {
  const handled = (fault: Fault): readonly string[] => {
    const {
      down = [],
      restarting = [],
      withoutStore = [],
      withoutToken = [],
      loaded = [],
      cloned = [],
      readdressed = [],
      isRolling,
    } = fault.impact(targets)
    if (isRolling === true) return allAgents
    return [...down, ...restarting, ...withoutStore, ...withoutToken, ...loaded, ...cloned, ...readdressed]
  }
  // A cut applies to an address, and the node of one that disappears fails unless a server learns the new one in time.
  if (a === readdressedMachine || b === readdressedMachine) return false
  return a !== b && !handled(a).some(name => handled(b).includes(name))
}
