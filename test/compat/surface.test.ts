import fs from 'node:fs'
import t from 'tap'
import { program } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { ReleaseAgent } from './agent.js'
import { declaredSurface } from './declared-surface.js'
import { observedSurface } from './observed-surface.js'
import { aclSettings, managementToken } from './sample-data.js'

const file = 'test/compat/surface.txt'

/** Commands that ignored a stray argument until 0.4.0, with a wrong result. The upgrade notes of 0.5.0 list them. */
const corrected = [
  ...['maint', 'ready', 'monitor', 'keygen', 'keyring', 'catalog nodes', 'catalog services'],
  ...['operator raft remove-peer', 'operator raft transfer-leader', 'operator usage instances'],
  ...['operator autopilot set-config', 'tls ca create', 'tls cert create'],
  ...['acl token clone', 'acl templated-policy read', 'acl templated-policy preview'],
  ...['token', 'policy', 'role', 'auth-method', 'binding-rule'].flatMap(noun =>
    ['create', 'read', 'update', 'delete'].map(verb => `acl ${noun} ${verb}`),
  ),
].flatMap(name => [`command ${name}: accepts arguments`, `exit ${name} x: 0`])

/** Drops the lines that a more specific line implies, as `config ports.dns integer` implies `config ports.dns`. */
function mostSpecific(lines: ReadonlySet<string>): readonly string[] {
  const implied = new Set([...lines].flatMap(line => /^(.*)(?: \w+|\.[^.]*|\[\])$/.exec(line)?.[1] ?? []))
  return [...lines].filter(line => !/^(json|config) /.test(line) || !implied.has(line))
}

t.test('no public command, flag, config key, route, JSON field, metric or export is ever removed', async t => {
  const directory = temporaryDirectory(t)
  const agent = new ReleaseAgent({ name: 'server', host: await loopbackAddress(), directory, token: managementToken })
  t.teardown(() => agent.stop('SIGKILL'))
  agent.writeConf('agent.json', { ...aclSettings, auto_reload_config: false })
  await agent.start(program)
  const env = { MUSTER_HTTP_ADDR: `${agent.host}:8500`, MUSTER_HTTP_TOKEN: agent.token }
  const offered = new Set([
    ...(await declaredSurface()),
    ...(await observedSurface(agent, args => commandLine(args, { env, cwd: directory }))),
  ])
  const listed = new Set(fs.readFileSync(file, 'utf8').split(/\r?\n/).filter(Boolean))
  const added = mostSpecific(offered).filter(line => !listed.has(line))
  if (process.env.UPDATE_SURFACE === '1') fs.writeFileSync(file, `${[...listed, ...added].sort().join('\n')}\n`)
  else t.strictSame(added, [], 'everything that is offered is listed; "npm run surface" adds it')
  t.strictSame(
    [...listed].filter(line => !offered.has(line) && !corrected.includes(line)),
    [],
    'everything that was ever listed is still offered; restore it instead of deleting its line',
  )
})
