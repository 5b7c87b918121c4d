import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { runDnsperf } from './support/dnsperf.js'
import { withSingleServer } from './support/single-server.js'
import { cpuSeconds } from './support/memory.js'
import { row } from './support/row.js'
import { hasWrk, perSecond, puts, rate } from './support/wrk.js'

/** Rounds per agent. The best round counts, because noise can only lower the rate. */
const rounds = 4
const seconds = 2

const managementToken = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'
const readerToken = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0002'

const acl = {
  enabled: true,
  default_policy: 'deny',
  tokens: { initial_management: managementToken, dns: readerToken },
}

/** Twenty rules, arranged so that the matching ones are neither first nor alone. */
const rules = [
  ...Array.from({ length: 8 }, (_, at) => `key_prefix "team-${at}/" { policy = "write" }`),
  ...Array.from({ length: 7 }, (_, at) => `service "svc-${at}" { policy = "write" }`),
  'service_prefix "" { policy = "read" }',
  'node_prefix "" { policy = "read" }',
  'node "other" { policy = "deny" }',
  'session_prefix "" { policy = "write" }',
  'key_prefix "bench/" { policy = "write" }',
].join('\n')

/**
 * Measures ACL overhead: a default-deny agent queried with a 20-rule token, alternating with an agent that has ACLs
 * disabled. Requires `wrk` and `dnsperf`.
 */
export async function run(): Promise<void> {
  if (!hasWrk() || spawnSync('dnsperf', ['-h']).error !== undefined) {
    row('acl', 'skipped', '', 'wrk or dnsperf is not installed (Debian: apt install wrk dnsperf)')
    return
  }
  await withSingleServer({}, withoutAcls =>
    withSingleServer({ 'acl.json': { acl } }, async withAcls => {
      for (const agent of [withoutAcls, withAcls]) await seed(agent)
      for (const one of cases(withAcls)) {
        let ours = worst
        let bare = worst
        for (let round = 0; round < rounds; round++) {
          ours = better(ours, measure(withAcls, one))
          bare = better(bare, measure(withoutAcls, one))
        }
        const share = Math.round((100 * bare.cost) / ours.cost)
        row(
          'acl',
          one.label,
          rate(ours.rate),
          `without access control ${rate(bare.rate)}; ${formatMicros(ours.cost)} of processor time each to ${formatMicros(bare.cost)} (${share}%); goal >= 90%`,
        )
      }
    }),
  )
}

/** Responses per second, and agent CPU time per response in microseconds, which other processes do not affect. */
interface Measurement {
  readonly rate: number
  readonly cost: number
}

const worst: Measurement = { rate: 0, cost: Number.POSITIVE_INFINITY }
const better = (a: Measurement, b: Measurement): Measurement => ({
  rate: Math.max(a.rate, b.rate),
  cost: Math.min(a.cost, b.cost),
})
const formatMicros = (cost: number): string => `${cost.toFixed(1)} us`

function measure(agent: ClusterAgent, { generateLoad }: Case): Measurement {
  const before = cpuSeconds(agent.pid ?? 0)
  const responseRate = generateLoad(agent)
  return { rate: responseRate, cost: (1e6 * (cpuSeconds(agent.pid ?? 0) - before)) / (responseRate * seconds) }
}

const managementAuth = { headers: { 'X-Consul-Token': managementToken } }

async function put(agent: ClusterAgent, target: string, body: unknown): Promise<void> {
  const response = await agent.api(target, { ...managementAuth, method: 'PUT', body: JSON.stringify(body) })
  if (!response.ok) throw new Error(`PUT ${target}: ${response.status} ${await response.text()}`)
}

async function seed(agent: ClusterAgent): Promise<void> {
  for (const [name, count] of Object.entries({ few: 3, many: 100 }))
    for (let at = 1; at <= count; at++)
      await put(agent, '/v1/catalog/register', {
        Node: `${name}-${at}`,
        Address: `10.0.${name === 'few' ? 1 : 2}.${at}`,
        Service: { Service: name, Port: 8000 },
        Check: { Name: `up-${name}`, ServiceID: name, Status: 'passing' },
      })
  if ((await agent.api('/v1/acl/policies', managementAuth)).status === 401) return
  await put(agent, '/v1/acl/policy', { Name: 'twenty', Rules: rules })
  await put(agent, '/v1/acl/token', { SecretID: readerToken, Policies: [{ Name: 'twenty' }] })
}

interface Case {
  readonly label: string
  readonly generateLoad: (agent: ClusterAgent) => number
}

function cases(withAcls: ClusterAgent): readonly Case[] {
  const http = (label: string, target: string, lua?: string): Case => ({
    label,
    generateLoad: agent =>
      perSecond({
        url: agent.url + target,
        seconds,
        warmUp: 0,
        ...(lua !== undefined && { lua }),
        ...(agent === withAcls && { token: readerToken }),
      }),
  })
  return [
    { label: 'DNS, 3 instances, A+SRV', generateLoad: dns },
    http('health/service?passing, 3 instances', '/v1/health/service/few?passing'),
    http('health/service?passing, 100 instances', '/v1/health/service/many?passing'),
    http('KV PUT, 64 connections', '', puts),
    http('KV GET, 64 connections', '/v1/kv/bench/7'),
  ]
}

function dns(agent: ClusterAgent): number {
  const file = path.join(os.tmpdir(), `muster-bench-${process.pid}-names`)
  fs.writeFileSync(file, 'few.service.consul A\nfew.service.consul SRV\n')
  try {
    return runDnsperf({ address: agent.address, port: 8600 }, file, { seconds }).rate
  } finally {
    fs.rmSync(file, { force: true })
  }
}
