// A cluster whose agents are all healthy, for the tests of what `muster deploy` makes of commits and machines.
import { hash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { kvPath } from '../../../src/api-client/kv.js'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { Workspace, type Files } from './support.js'

export const web = (port: number) => ({ service: { name: 'web', port } })

export const threeHosts = {
  'common/empty.json': {},
  'hosts/a/web.json': web(1),
  'hosts/b/web.json': web(1),
  'hosts/c/web.json': web(1),
}

export interface StubOptions {
  /** The name of a server starts with `s`. */
  readonly members?: readonly string[]
  /** Whether the agents report what `machines/NAME` has. Otherwise they have no manifest, and run the first commit. */
  readonly hasManifests?: boolean
}

/** As if a file outside the repository had set the domain. */
const Running = { domain: ['corp'] }
const DNS = { Running, AfterRestart: Running }

function manifestOf(machine: string, Host: string) {
  const revisionFile = `hosts/${Host}/REVISION`
  const names = fs.existsSync(machine) ? fs.readdirSync(machine, { recursive: true, encoding: 'utf8' }) : []
  const read = (name: string) => fs.readFileSync(path.join(machine, name))
  const Files = names
    .map(Path => ({ Path, stats: fs.statSync(path.join(machine, Path)) }))
    .filter(({ Path, stats }) => stats.isFile() && Path !== revisionFile)
    .map(({ Path, stats }) => ({ Path, Executable: (stats.mode & 0o100) !== 0, Hash: hash('sha256', read(Path)) }))
  const Revision = names.includes(revisionFile) ? read(revisionFile).toString().trim() : null
  return { Directory: '/etc/muster-deploy', Host, LoadsCommon: true, Revision, Files, DNS }
}

function lockResponses(): Record<string, StubResponse> {
  const lock = { Key: 'k', Session: 's', Flags: 'flags', Value: null, LockIndex: 1, CreateIndex: 1, ModifyIndex: 1 }
  const key = kvPath('muster/deploy/.lock')
  const body = JSON.stringify([lock]).replace('"flags"', '3304740253564472344')
  return {
    'PUT /v1/session/create': { body: { ID: 's' } },
    'PUT /v1/session/renew/s': {},
    'PUT /v1/session/destroy/s': {},
    [`GET ${key}`]: { body, headers: { 'X-Consul-Index': '1' } },
    [`PUT ${key}`]: { body: 'true' },
  }
}

const instances = (ID: string, nodes: readonly string[]) => ({
  body: nodes.map(Node => ({ Node: { Node }, Service: { ID, Service: ID }, Checks: [] })),
})

/** A test may add to `responses`, and to `unverified`. */
export async function start(t: Test, files: Files = threeHosts, options: StubOptions = {}) {
  const { members = ['a', 'b', 'c', 'extra'], hasManifests = false } = options
  const workspace = new Workspace(t)
  const revisions = new Map<string, string>()
  const unverified: object[] = []
  const status = () => {
    for (const host of hasManifests ? members : []) {
      const revision = workspace.read(`machines/${host}/hosts/${host}/REVISION`)?.trim() ?? ''
      if (revision !== '') revisions.set(host, revision)
    }
    const Revisions = [...revisions].map(([host, Revision]) => ({
      Revision,
      Directory: `/d/hosts/${host}`,
      Nodes: [host],
    }))
    // This ends the wait between two copies, and concerns no host.
    const Unmet = [{ Code: 'revision', Message: 'REVISION is missing, empty or invalid', Nodes: [] }]
    return { body: { State: 'ok', Agents: { Unknown: [] }, Revisions, Unmet, Unverified: unverified, Problems: [] } }
  }
  const responses: Record<string, StubResponse | (() => StubResponse)> = {
    'GET /v1/status/fleet': status,
    'GET /v1/agent/members': {
      body: members.map(Name => ({ Name, Status: 1, Tags: { role: Name.startsWith('s') ? 'consul' : 'node' } })),
    },
    'GET /v1/agent/config/settings': { body: [] },
    'GET /v1/operator/mirror': { body: { ClusterID: 'one' } },
    'GET /v1/health/service/web': instances('web', ['a', 'b', 'c']),
    'GET /v1/health/service/cart': instances('cart', ['a', 'b']),
    ...lockResponses(),
  }
  for (const host of members) {
    responses[`GET /v1/catalog/node-services/${host}`] = { body: { Services: [] } }
    if (hasManifests)
      responses[`GET /v1/status/manifest/${host}`] = () => ({
        body: manifestOf(workspace.path(`machines/${host}`), host),
      })
  }
  const { port, requests } = await startApiStub(t, responses)
  const runs = (revision: string, hosts: Iterable<string> = 'abc') => {
    for (const host of hosts) revisions.set(host, revision)
  }
  const deploy = (args: readonly string[], context = {}) => workspace.deploy(port, args, context)
  const stages = async (args: readonly string[] = [], context = {}) => {
    const { out, err } = await deploy(['-dry-run', '-format=json', ...args], context)
    const { Stages, Outcome } = JSON.parse(out) as { Stages: string[][]; Outcome: string }
    return Outcome === 'planned' ? Stages.map(stage => stage.join('')).join(' ') : `${Outcome}: ${err}`
  }
  const first = await workspace.commit(files)
  if (!hasManifests) runs(first)
  return { workspace, first, runs, deploy, stages, requests, responses, unverified }
}
