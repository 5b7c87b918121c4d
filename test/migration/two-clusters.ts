import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Test } from 'tap'
import { TokenPermissions } from '../../src/acl/store/index.js'
import { MirrorTask } from '../../src/migration/leader/mirror-task.js'
import { ProblemList } from '../../src/app/problems/problem-list.js'
import { initializeClusterId, memberAlive, type Catalog } from '../../src/catalog/index.js'
import type { Settings } from '../../src/config/index.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { agentInfo } from '../cluster/membership/samples.js'
import { serve, type Served } from '../http/support/serve.js'
import { RecordingLog } from '../support/recording-log.js'
import { RecordingMetrics } from '../support/recording-metrics.js'
import { until } from '../support/until.js'

export const clusterId = 'c1c1c1c1-0000-4000-8000-000000000000'
export const gossip = { alive: 1, leaving: 2, left: 3, failed: 4 } as const

/** muster's API with the gossip members of a Consul. It records the writes, which `reject` may answer. */
export async function startFakeConsul(t: Test, served?: Served) {
  const api = served ?? (await serve(t))
  await api.catalog.execute(memberAlive({ info: agentInfo('old-1', 'f'), tags: {} }))
  const consul = {
    ...api,
    address: '',
    members: new Map<string, number>([['old-1', gossip.alive]]),
    writes: [] as { readonly path: string; readonly body: string }[],
    reject: (_path: string, _body: string): readonly [number, string] | undefined => undefined,
  }
  const respond = async (request: http.IncomingMessage, response: http.ServerResponse): Promise<unknown> => {
    const { url: path = '', method, headers } = request
    const body = await text(request)
    if (method === 'PUT' && !body.includes('"Verb":"get"')) consul.writes.push({ path, body })
    const [status, reason] = consul.reject(path, body) ?? []
    if (status !== undefined) return response.writeHead(status).end(reason)
    if (path === '/v1/agent/members')
      return response.end(JSON.stringify([...consul.members].map(([Name, Status]) => ({ Name, Status }))))
    const [, pruned] = /^\/v1\/agent\/force-leave\/(.*)\?prune$/.exec(path) ?? []
    if (pruned !== undefined) {
      consul.members.delete(pruned)
      await api.put('/v1/catalog/deregister', { Node: pruned })
      return response.end()
    }
    const upstream = http.request({ host: '127.0.0.1', port: api.port, path, method, headers, agent: false }, reply =>
      reply.pipe(response.writeHead(reply.statusCode ?? 500, reply.headers)),
    )
    response.once('close', () => upstream.destroy())
    return upstream.on('error', () => response.destroy()).end(body)
  }
  const proxy = http.createServer((request, response) => void respond(request, response).catch(() => undefined))
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    proxy.close().closeAllConnections()
  })
  consul.address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  return consul
}

export type FakeConsul = Awaited<ReturnType<typeof startFakeConsul>>

/** Runs a server's mirror task as the leader. Timers run 20 times as fast, and `skip` advances the clock. */
export async function lead(
  t: Test,
  consul: { readonly address: string },
  muster: Served,
  more: Partial<Settings['mirror']> = {},
) {
  const { catalog, settings: base } = muster
  if (catalog.clusterId.get() === undefined) await catalog.execute(initializeClusterId(clusterId))
  const settingsWith = (mirror: Partial<Settings['mirror']>): Settings => ({
    ...base,
    mirror: { ...base.mirror, address: consul.address, export: true, ...more, ...mirror },
  })
  let monotonic = 0
  const clock: Clock = {
    now: Date.now,
    monotonic: () => systemClock.monotonic() + monotonic,
    after: (ms, run) => systemClock.after(ms / 20, run),
  }
  const { enabled, defaultPolicy } = base.acl
  const callers = enabled
    ? new TokenPermissions({ state: catalog, datacenter: 'dc1', defaultPolicy, now: Date.now })
    : undefined
  const log = new RecordingLog()
  const metrics = new RecordingMetrics()
  const list = new ProblemList(metrics)
  const tokens = { default: '' }
  const task = new MirrorTask({
    settings: settingsWith({}),
    catalog,
    clock,
    log,
    metrics,
    callers,
    tokens,
    problems: list,
  })
  const running = task.start()
  const stop = (): void => {
    running.close()
  }
  t.teardown(stop)
  const problems = (caller = unrestrictedCaller) => list.of(caller).map(({ code, cause }) => `${code}: ${cause}`)
  return {
    log,
    metrics,
    problems,
    stop,
    skip: (ms: number) => (monotonic += ms),
    reload: (mirror: Partial<Settings['mirror']>) => {
      task.update(settingsWith(mirror))
    },
    /** Advances the clock meanwhile, since some problems need time. */
    reports: (pattern: RegExp) =>
      until(`a problem matches ${pattern.source}`, () => {
        monotonic += 2000
        if (!problems().some(problem => pattern.test(problem))) throw new Error(problems().join('\n'))
        return true
      }),
  }
}

/** Adds a member with a passing service `web`, and returns its node ID. */
export async function addMachine({ catalog, put }: Served, name: string, isServer = false): Promise<string> {
  const info = agentInfo(name, '1', { id: randomUUID(), server: isServer })
  await catalog.execute(memberAlive({ info, tags: {} }))
  const Check = { CheckID: 'up', Name: 'up', Status: 'passing', ServiceID: 'web' }
  await put('/v1/catalog/register', { Node: name, SkipNodeUpdate: true, Service: { Service: 'web', Port: 80 }, Check })
  return info.id
}

/** The nodes with a passing instance, as one string. */
export const passing = ({ catalog }: { readonly catalog: Catalog }, service = 'web'): string =>
  catalog.health
    .instances(service)
    .filter(({ checks }) => checks.every(({ status }) => status === 'passing'))
    .map(({ node }) => node.node)
    .sort()
    .join()

/** It gives up before a blocking query would end, after which any round succeeds. */
export const waitFor = (cluster: { readonly catalog: Catalog }, nodes: string, service = 'web'): Promise<boolean> =>
  until(`${service} passes on "${nodes}"`, () => passing(cluster, service) === nodes, 50_000)
