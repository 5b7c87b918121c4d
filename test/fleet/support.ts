import assert from 'node:assert'
import type { Test } from 'tap'
import { Catalog, memberAlive, register } from '../../src/catalog/index.js'
import {
  fleetStatus,
  ProblemSummarizer,
  type DeploymentReport,
  type HeldReport,
  type ServerReports,
  type StatusQuery,
} from '../../src/fleet/index.js'
import { wholeFleet } from '../../src/fleet/selection.js'
import type { Problem } from '../../src/lib/problem.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import { FakeClock } from '../support/fake-clock.js'

export const idOf = (name: string): string =>
  `a0000000-0000-4000-8000-${Buffer.from(name).toString('hex').padStart(12, '0')}`

/** Three healthy servers. Reports arrive at s1 unless another server is named. */
export async function newFleet(t: Test) {
  const store = openMemoryStore()
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store, clock })
  t.teardown(() => store.close())
  const responses = new Map<string, ServerReports>()
  const join = (name: string, build = '0.5.0') => {
    const addresses = { address: '10.0.0.1', wanAddress: '', ports: { raft: 0, lan: 1, wan: 0 } }
    const info = { id: idOf(name), name, datacenter: 'dc1', ...addresses, build, server: /^s\d/.test(name) }
    return catalog.execute(memberAlive({ info, tags: {} }))
  }
  const report = (name: string, problems: readonly Partial<Problem>[] = [], server = 's1', age = 0): void => {
    const all = problems.map((one): Problem => ({
      code: 'config-error',
      subject: 'a.json:4',
      cause: '',
      remedy: '',
      ...one,
    }))
    const held: HeldReport = {
      id: idOf(name),
      age,
      report: new ProblemSummarizer().summarize(all, String, clock),
    }
    const reports = [held, ...(responses.get(idOf(server))?.reports ?? [])]
    responses.set(idOf(server), { reports, snapshots: { age: 41 * 60_000 } })
  }
  const voters = ['s1', 's2', 's3'].map(node => ({ id: idOf(node), node }))
  for (const { node } of voters) {
    await join(node)
    report(node, [], node, 1)
  }
  const instance = (node: string, name: string, status: string, id = name) =>
    catalog.execute(
      register({
        node,
        address: '10.0.0.9',
        service: { name },
        checks: [{ id, name, serviceId: name, status, notes: 'rebuild', output: 'GET /?token=hunter2' }],
      }),
    )
  const deploy = (name: string, deployment: Partial<DeploymentReport>, problems: readonly Partial<Problem>[] = []) => {
    report(name, problems)
    const [latest = assert.fail(), ...others] = responses.get(idOf('s1'))?.reports ?? []
    const own = { suspects: [], unverified: [] }
    const held = {
      ...latest,
      report: { ...latest.report, deployment: { revisions: [], pending: [], own, ...deployment } },
    }
    responses.set(idOf('s1'), { reports: [held, ...others.filter(({ id }) => id !== held.id)] })
  }
  const status = ({ authorizer } = unrestrictedCaller, query: Partial<StatusQuery> = {}, isStale = false) =>
    fleetStatus({ catalog, responses, voters, onlyPassing: false, isStale, now: clock.now() }, authorizer, {
      ...wholeFleet,
      ...query,
    })
  return { catalog, clock, responses, voters, join, report, deploy, instance, status }
}
