// The files that only some releases store, each with a way to fill it and with the effect that it must have later.
import fs from 'node:fs'
import type { Test } from 'tap'
import { until } from '../../support/until.js'
import type { ReleaseAgent } from '../agent.js'
import { isAtLeast, type Release } from '../releases.js'
import { untilContains } from '../sample-data.js'
import { hasJoinTokens, type Agents } from './agents.js'

interface Context {
  readonly agents: Agents
  /** The release that writes the data. */
  readonly release: Release
  /** The program that the agents run now. */
  readonly program: string
}

interface Feature {
  readonly title: string
  readonly isIn: (release: Release) => boolean
  /** Runs on the release. Its result is saved with the fixture, and passed to `check`. */
  readonly write: (context: Context) => Promise<unknown>
  /** Runs before the agents start with this build. */
  readonly prepare?: (agents: Agents) => void
  /** Runs after the upgrade of the whole cluster. */
  readonly check: (t: Test, context: Context, saved: unknown) => Promise<unknown>
}

const since = (version: Release['version']) => (release: Release) => isAtLeast(release, version)

/** The agent stores the absolute paths of templates. This path of its directory is the same in every test. */
const ownDirectory = '/proc/self/cwd'
const secondKey = Buffer.alloc(32, 8).toString('base64')
const setupFile = '00-agent.json5'

const read = (agent: ReleaseAgent, file: string): string => fs.readFileSync(agent.path(file), 'utf8')

const untilMatches = (agent: ReleaseAgent, route: string, pattern: RegExp): Promise<RegExpExecArray> =>
  until(`${route} of ${agent.name} matches ${pattern.source}`, async () => {
    const text = await (await agent.request('GET', route)).text()
    const match = pattern.exec(text)
    if (match === null) throw new Error(text)
    return match
  })

async function succeed(agent: ReleaseAgent, program: string, args: readonly string[]): Promise<string> {
  const { code, out, err } = await agent.command(program, args)
  if (code !== 0) throw new Error(`${agent.name}: muster ${args.join(' ')}: ${out}${err}`)
  return out.trim()
}

export const createJoinToken = (server: ReleaseAgent, program: string, ...flags: readonly string[]): Promise<string> =>
  until('a join token is created', () => succeed(server, program, ['join-token', 'create', ...flags]))

export async function join(agent: ReleaseAgent, program: string, token: string): Promise<void> {
  await agent.start(program)
  await succeed(agent, program, ['join', '-wait=2m', token])
}

/** Applies the files of an agent, although some of them may be broken on purpose. */
const reload = (agent: ReleaseAgent) => agent.request('PUT', '/v1/agent/reload')

const keyring: Feature = {
  title: 'every member has the key that was installed in serf/local.keyring',
  isIn: release => release.hasAcls,
  write: async ({ agents: { s1, servers } }) => {
    await s1.json('POST', '/v1/operator/keyring', { Key: secondKey })
    // The servers now restart their etcd one by one, with a file that has the CAs of both keys.
    const trustsBoth = (server: ReleaseAgent) =>
      fs.readdirSync(server.path('data/etcd')).some(name => /^trusted-\w+-\w+\.pem$/.test(name))
    await until('every etcd has restarted', () => servers.every(trustsBoth))
    for (const server of servers)
      await until(`${server.name} accepts writes`, () => server.json('PUT', '/v1/kv/restarted', server.name))
  },
  check: async (t, { agents: { s1, members } }) => {
    const holders = async () => {
      const rings = await s1.json<{ WAN: boolean; Keys: object }[]>('GET', '/v1/operator/keyring')
      return rings.find(ring => !ring.WAN)?.Keys
    }
    t.ok(await untilContains('all members have the key', { [secondKey]: members.length }, holders))
  },
}

const agentTokens: Feature = {
  title: 'a client agent answers DNS queries with the token in acl-tokens.json',
  isIn: release => release.hasAcls,
  write: async ({ agents: { s1, client }, release }) => {
    const binding = isAtLeast(release, '0.4.0') && { BoundNode: client.name }
    const token = { Policies: [{ Name: 'global-management' }], ...binding }
    const { SecretID } = await s1.json<{ SecretID: string }>('PUT', '/v1/acl/token', token)
    for (const kind of ['agent', 'dns']) await client.json('PUT', `/v1/agent/token/${kind}`, { Token: SecretID })
    await until('the token is in use', async () => (await client.ports('db.service.consul'))[0] === 5432)
  },
  check: async (t, { agents }) => {
    t.strictSame(await agents.client.ports('api.service.consul'), [8080])
  },
}

const boundName: Feature = {
  title: 'a client agent without a node name uses the name in bound-name.json',
  isIn: since('0.5.0'),
  write: ({ agents }) => until('the name is stored', () => fs.existsSync(agents.client.path('data/bound-name.json'))),
  prepare: ({ client }) => {
    client.flags = ['-node=']
  },
  check: async (t, { agents: { client } }) => {
    t.hasStrict(await client.json('GET', '/v1/agent/self'), { Config: { NodeName: client.name } })
  },
}

const joinToken: Feature = {
  title: 'a stored join token admits a new machine',
  isIn: hasJoinTokens,
  write: ({ agents, program }) => createJoinToken(agents.s1, program, '-ttl=0'),
  check: async (t, { agents: { s1, newcomer }, program }, token) => {
    await join(newcomer, program, String(token))
    t.ok(await untilMatches(s1, '/v1/catalog/nodes', /"Node":"newcomer"/))
  },
}

const setupFiles: Feature = {
  title: 'the settings of a deleted setup file apply, and config/setup has its copy',
  isIn: since('0.6.0'),
  write: async ({ agents: { enrolled } }) => {
    enrolled.writeConf(setupFile, { node_meta: { rack: 'r7' } })
    await reload(enrolled)
    await until('the file is copied', () => fs.readdirSync(enrolled.path('data/config/setup')).length === 1)
  },
  prepare: ({ enrolled }) => {
    fs.rmSync(enrolled.path(`conf/${setupFile}`))
  },
  check: async (t, { agents: { enrolled } }) => {
    t.hasStrict(await enrolled.json('GET', '/v1/agent/self'), { Meta: { rack: 'r7' } })
    const [copy] = await untilMatches(enrolled, '/v1/agent/problems', /data\/config\/setup\/\S+/)
    t.match(read(enrolled, copy), '"rack": "r7"')
  },
}

const revisionMetric = '/v1/agent/metrics?format=prometheus'

const revisions: Feature = {
  title: 'an agent reports the revision in config/revisions while the next one is invalid',
  isIn: since('0.6.0'),
  write: async ({ agents: { enrolled } }) => {
    enrolled.writeConf('REVISION', 'first')
    await untilMatches(enrolled, revisionMetric, /revision="first"/)
    enrolled.writeConf('broken.json', '{ service: ')
    enrolled.writeConf('REVISION', 'second')
    await reload(enrolled)
  },
  check: async (t, { agents }) => {
    t.ok(await untilMatches(agents.enrolled, revisionMetric, /revision="first"/))
  },
}

const fleetStatus = '/v1/status/fleet?node=client&ignore-earlier-failures'
const unmetCheck = /"Code":"check"[^}]*unproven/

/** This agent has no revision, whose arrival would make the check suspect again. */
const suspects: Feature = {
  title: 'a check in config/suspects still fails a deployment',
  isIn: since('0.7.0'),
  write: async ({ agents: { s1, client } }) => {
    client.writeConf('queue.json', { service: { name: 'queue', check: { id: 'unproven', ttl: '876000h' } } })
    await reload(client)
    await untilMatches(s1, fleetStatus, unmetCheck)
  },
  check: async (t, { agents }) => {
    t.ok(await untilMatches(agents.s1, fleetStatus, unmetCheck))
  },
}

const templateSources: Feature = {
  title: 'a template with a broken source is rendered from config/last-good-templates',
  isIn: since('0.2.0'),
  write: async ({ agents: { s1, client } }) => {
    await s1.json('PUT', '/v1/kv/greeting', 'hello')
    fs.writeFileSync(client.path('greeting.tpl'), '{{ key "greeting" }}!')
    const paths = { source: `${ownDirectory}/greeting.tpl`, destination: `${ownDirectory}/greeting` }
    client.writeConf('greeting.json', { templates: [{ ...paths, token: client.token }] })
    await reload(client)
    await until('the template is rendered', () => read(client, 'greeting') === 'hello!')
    fs.writeFileSync(client.path('greeting.tpl'), '{{ key ')
  },
  check: async (t, { agents: { s1, client } }) => {
    await s1.json('PUT', '/v1/kv/greeting', 'welcome')
    t.ok(await until('the template is rendered', () => read(client, 'greeting') === 'welcome!'))
  },
}

const hiddenEntries = /ACLs now hide entries/

const templateBaselines: Feature = {
  title: 'a template does not drop the keys in config/template-baselines that its token can no longer read',
  isIn: since('0.3.0'),
  write: async ({ agents: { s1, client } }) => {
    const policy = { Name: 'lister', Rules: 'key_prefix "list/" { policy = "read" }' }
    const { ID } = await s1.json<{ ID: string }>('PUT', '/v1/acl/policy', policy)
    const { SecretID } = await s1.json<{ SecretID: string }>('PUT', '/v1/acl/token', { Policies: [{ ID }] })
    for (const key of ['a', 'b']) await s1.json('PUT', `/v1/kv/list/${key}`, '1')
    const contents = '{{ range ls "list" }}{{ .Key }}{{ end }}'
    client.writeConf('list.json', { templates: [{ contents, destination: `${ownDirectory}/list`, token: SecretID }] })
    await reload(client)
    await until('the template is rendered', () => read(client, 'list') === 'ab')
    await s1.json('PUT', `/v1/acl/policy/${ID}`, {
      ...policy,
      Rules: `${policy.Rules} key "list/b" { policy = "deny" }`,
    })
    await untilMatches(client, '/v1/agent/templates', hiddenEntries)
  },
  check: async (t, { agents: { client } }) => {
    await untilMatches(client, '/v1/agent/templates', hiddenEntries)
    t.equal(read(client, 'list'), 'ab')
  },
}

const changesOf = async (agent: ReleaseAgent): Promise<readonly unknown[]> =>
  (await agent.json<{ Changes: unknown[] }>('GET', '/v1/changes?service=db')).Changes

const changeLog: Feature = {
  title: 'the change log has the entries in changes/, also those from before the first server had peers',
  isIn: since('0.4.0'),
  write: ({ agents }) => changesOf(agents.s1),
  check: async (t, { agents }, saved) => {
    t.hasStrict(saved, [{ Action: 'registered', ServiceID: 'db-1' }])
    t.ok(await untilContains('the entries are listed', saved, () => changesOf(agents.s1)))
  },
}

const snapshots: Feature = {
  title: 'a scheduled snapshot in snapshots/ can be restored',
  isIn: since('0.4.0'),
  write: async ({ agents: { s1 } }) => {
    s1.writeConf('snapshots.json', { snapshots: { directory: `${ownDirectory}/data/snapshots` } })
    await reload(s1)
    const saved = () => fs.readdirSync(s1.path('data/snapshots')).find(name => name.endsWith('.snap'))
    return until('a snapshot is saved', saved)
  },
  check: async (t, { agents: { s1 }, program }, name) => {
    await s1.json('DELETE', '/v1/kv/app/plain')
    await succeed(s1, program, ['snapshot', 'restore', `data/snapshots/${String(name)}`])
    t.equal(await (await s1.request('GET', '/v1/kv/app/plain?raw')).text(), 'grüße')
  },
}

/**
 * In the order in which they are written and checked. The client agent must not reload after `templateBaselines`,
 * because that would accept the hidden keys. The restore of the snapshot must come last.
 */
const features = {
  keyring,
  agentTokens,
  suspects,
  templateSources,
  templateBaselines,
  changeLog,
  setupFiles,
  revisions,
  boundName,
  joinToken,
  snapshots,
}

export const featuresOf = (release: Release): readonly (readonly [string, Feature])[] =>
  Object.entries(features).filter(([, feature]) => feature.isIn(release))
