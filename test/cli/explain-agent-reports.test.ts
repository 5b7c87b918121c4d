import t from 'tap'
import type { ApiQuery } from '../../src/api-client/types.js'
import type { ApiClient } from '../../src/cli/api/client.js'
import { readAgentReports } from '../../src/cli/explain/agent-reports.js'
import type { Facts } from '../../src/cli/explain/facts.js'

const instanceOn = (node: string, checks = [{ CheckID: 'serfHealth' }]) => ({ node, checks, service: {}, declared: '' })

/** Returns the reports by node, and the queries that were sent. */
async function read(instances: readonly object[], status: number, fleet: object = {}, Datacenter = '') {
  const queries: ApiQuery[] = []
  const body = JSON.stringify({
    Agents: { Unknown: [] },
    Problems: [],
    Revisions: [],
    Unverified: [],
    Truncated: false,
    ...fleet,
  })
  const request = (_method: string, _path: string, query: ApiQuery) => {
    queries.push(query)
    return status === 0 ? Promise.reject(new Error('unreachable')) : Promise.resolve({ status, headers: {}, body })
  }
  const facts = { instances, service: 'web', verdict: { Datacenter } } as unknown as Facts
  const reports = await readAgentReports({ request } as unknown as ApiClient, facts)
  return { reports: Object.fromEntries(reports), queries }
}

const empty = { Revisions: [], Problems: [] }

t.test('a node gets only its own report, even if its name is a pattern that matches others', async t => {
  const problem = { Code: 'config-error', Severity: 'error', Message: 'web.json:1 is invalid' }
  const revision = { Revision: 'abc', Directory: 'conf' }
  const { reports } = await read([instanceOn('n*'), instanceOn('n1'), instanceOn('n2'), instanceOn('rds', [])], 200, {
    Agents: { Unknown: [{ Code: 'failed', Message: 'failed', Nodes: ['n2'] }] },
    Problems: [{ ...problem, Nodes: ['n1'] }],
    Revisions: [{ ...revision, Nodes: ['n1'] }],
  })
  t.strictSame(reports, {
    'n*': empty,
    'n1': { Revisions: [revision], Problems: [problem] },
    'n2': { ...empty, Unknown: 'agent status: failed' },
  })
})

t.test('the problems are unknown if the status is unavailable or cut off', async t => {
  for (const [status, fleet, Unknown] of [
    [404, {}, 'the agent or its server cannot show the status of the fleet'],
    [200, { Unverified: undefined }, 'the agent or its server cannot show the status of the fleet'],
    [0, {}, 'unreachable'],
    [200, { Truncated: true }, 'there are too many to list'],
  ] as const)
    t.strictSame((await read([instanceOn('n1')], status, fleet)).reports, { n1: { ...empty, Unknown } })
})

t.test('the reports of any number of agents take one request, and external nodes take none', async t => {
  const many = Array.from({ length: 500 }, (_, at) => instanceOn(`n${at}`))
  t.strictSame((await read(many, 200, {}, 'dc2')).queries, [{ service: 'web', dc: 'dc2' }])
  t.strictSame((await read(many.slice(0, 2), 200)).queries, [{ node: ['n0', 'n1'], dc: undefined }])
  t.strictSame((await read([instanceOn('rds', [])], 200)).queries, [])
})
