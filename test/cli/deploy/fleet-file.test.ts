// Fleets with deploy.json5: roles, subdirectories, `-init`, and `validate` and `plan` without a cluster.
import t from 'tap'
import { commandLine } from '../../support/command-line.js'
import { start, web } from './stub-cluster.js'
import { localCopy, Workspace, type Files } from './support.js'

const script = '/etc/muster-deploy/common/bin/check.sh'
const checked = (name: string, args: readonly string[]) => ({ service: { name, check: { args, interval: '5s' } } })
const fleet = {
  'deploy.json5': { cluster_id: 'one', roles: { web: ['web-*'], db: ['DB1'] } },
  'common/agent.json': { enable_local_script_checks: true },
  'common/README.md': 'Notes',
  'common/.#agent.json': '-> user@host.1',
  'roles/web/web.json': checked('web', [script]),
  'roles/web/bin/check.sh': '#!/bin/sh web',
  'roles/db/db.json': checked('db', [script]),
  'roles/db/bin/check.sh': '#!/bin/sh db',
  'hosts/s1/keys.json': { kv: [{ key: 'k', value: 'v' }] },
}
const members = ['db1', 's1', 'web-1', 'web-2']
const below = (directory: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, content]) => [`${directory}/${name}`, content]))

t.test('every agent is a host, and gets the files of its roles in common', async t => {
  const { workspace, deploy } = await start(t, fleet, { members, hasManifests: true })
  t.match(await deploy([localCopy]), { code: 0, out: /to 4 hosts/, err: /^$/ })
  t.strictSame(
    members.map(host => workspace.read(`machines/${host}/common/bin/check.sh`)),
    ['#!/bin/sh db', undefined, '#!/bin/sh web', '#!/bin/sh web'],
  )
  await workspace.commit({
    'roles/web/web.json': checked('web', [script, '-q']),
    'roles/web/bin/check.sh': '#!/bin/sh',
    'roles/db/agent2.json': { check_update_interval: '1m' },
  })
  const { out } = await deploy(['-dry-run'])
  t.match(
    out,
    /Stage 1\n.*On web-1:\n~ service web +roles\/web\/web.json:1\n +args.*-> \["\/etc\/muster-deploy\/common\/bin\/check.sh","-q"\]\n~ file common\/bin\/check.sh +roles\/web\/bin\/check.sh\n/s,
  )
  t.match(out, /~ setting check_update_interval: .*\nWill need a restart: db1\n$/s)
})

t.test('a role, a directory or a pattern without a counterpart is reported', async t => {
  const files = {
    'deploy.json5': { roles: { wbe: ['web-*'], db: ['db2'] } },
    'roles/web/a.json': {},
    'roles/db/a.json': {},
  }
  const { deploy } = await start(t, files, { members, hasManifests: true })
  const err = /role wbe has no files.*"web".*no host gets roles\/web.*no host matches "db2" of the role db.*"db1"/s
  t.match(await deploy(['-dry-run']), { code: 0, err })
})

t.test('a misspelled name does not take a role from a host', async t => {
  const withWeb = (...hosts: string[]) => ({ 'deploy.json5': { roles: { web: hosts } } })
  const files = { ...withWeb('web-1', 'web-2', 'gone'), 'roles/web/a.json': {} }
  const { workspace, deploy } = await start(t, files, { members, hasManifests: true })
  t.match(await deploy([localCopy]), { code: 0 })
  await workspace.commit(withWeb('web-1', 'wbe-2', 'gone'))
  const err = /web-2 would lose the role web, whose new entry "wbe-2" matches no host/
  t.match(await deploy([localCopy]), { code: 1, err })
  t.equal(workspace.read('machines/web-2/common/a.json'), '{}')
  await workspace.commit(withWeb('web-1', 'web-2', 'gone', 'future'))
  t.match(await deploy([localCopy]), { code: 0 }, 'a machine may be listed before it joins')
  await workspace.commit(withWeb('web-1', 'gone', 'future'))
  t.match(await deploy([localCopy]), { code: 0 }, 'old entries do not prevent a removal')
})

t.test('fleets share a repository, and each belongs to its cluster', async t => {
  const files = {
    ...below('infra/prod', { 'deploy.json5': { cluster_id: 'one' }, 'common/web.json': '-> ../../shared/web.json' }),
    ...below('infra/staging', { 'deploy.json5': { cluster_id: 'two' } }),
    'infra/shared/web.json': web(1),
  }
  const { workspace, deploy, requests } = await start(t, files, { members: ['a'], hasManifests: true })
  t.match(await deploy([localCopy]), { code: 1, err: /has no directory common.*-dir/s })
  t.match(await deploy([localCopy, '-dir=infra/staging']), {
    code: 1,
    err: /infra\/staging\/deploy.json5 is for the cluster two/,
  })
  t.notOk(requests.some(request => request.startsWith('PUT')))
  t.match(await deploy([localCopy], { clone: 'repo/infra/prod/common' }), { code: 0 })
  t.equal(workspace.read('machines/a/common/web.json'), JSON.stringify(web(1)))
  t.match(await deploy(['-dry-run', '-dir=repo/infra/prod'], { clone: '.' }), { code: 0, out: /No changes/ })
})

t.test('a fleet that has moved is compared with its previous directory', async t => {
  const files = below('production', { 'deploy.json5': { cluster_id: 'one' }, 'common/web.json': web(1) })
  const { workspace, deploy, stages } = await start(t, files, { members: ['a', 'b', 'c'], hasManifests: true })
  await deploy([localCopy, '-dir=production'])
  await workspace.sh('git mv production prod')
  await workspace.commit({ 'prod/common/web.json': web(2) })
  t.equal(await stages(['-dir=prod']), 'a bc')
  await workspace.commit({ 'prod/common/web.json': {} })
  t.match(await stages(['-dir=prod']), /^would-lose-names/)
})

t.test('-init writes a fleet that can be deployed, and changes nothing when it is repeated', async t => {
  const { workspace, deploy, responses } = await start(t, {}, { members: ['a'], hasManifests: true })
  responses['GET /v1/agent/self'] = { body: { Config: { NodeName: 'a' }, DebugConfig: { ACLsEnabled: true } } }
  t.match(await deploy(['-init', '-user=a b']), { code: 1, err: /"user" must be/ })
  t.match(await deploy(['-init', '-dry-run']), { code: 1, err: /-dry-run has no meaning/ })
  t.match(await deploy(['-init', '-user=ops']), { code: 0, out: /session "a" .*muster acl token create/s })
  const written = workspace.read('repo/deploy.json5')
  t.match(written, /cluster_id: "one",\n {2}user: "ops",/)
  t.match(await deploy(['-init']), { code: 0, out: /is unchanged/ })
  t.equal(workspace.read('repo/deploy.json5'), written)
  await workspace.commit({})
  t.match(await deploy(['-init'], { clone: 'repo/common' }), {
    code: 1,
    err: /belongs to the fleet of .*repo.deploy\.json5/,
  })
  t.match(await deploy([`${localCopy} && test "$MUSTER_USER" = ops`]), { code: 0, err: /^$/ })
})

t.test('validate rejects what the files alone show to be wrong', async t => {
  const outside = {
    templates: [{ source: '/nowhere/t', destination: '/out' }],
    tls: { defaults: { ca_file: '/nowhere/ca' } },
  }
  const table: readonly (readonly [Files, number, RegExp])[] = [
    [{}, 0, /^$/],
    [{ 'common/outside.json': outside, 'roles/db/db.json': checked('db', ['/nowhere/x.sh']) }, 0, /^$/],
    [{ 'common/t/vault.ctmpl': '{{ with secret "a" }}{{ end }}', 'common/t/a.hcl': 'template {}' }, 0, /^$/],
    [{ 'roles/db/db.json': checked('db', ['sh', '-c', `test -x ${script}2 && ${script}2`]) }, 0, /^$/],
    [{ 'roles/db/db.json': checked('db', ['python3', script]), 'roles/db/bin/check.sh': 'pass\r\n' }, 0, /^$/],
    [{ 'roles/db/README.md': '', 'common/.gitkeep': '', 'roles/db/.gitkeep': '', 'common/.#a': '-> x' }, 0, /^$/],
    [{ 'role/db/x.json': {} }, 0, /role is not read.*rename it to roles/],
    [{ 'hosts/s1/name.json': { node_name: 'S1' } }, 0, /^$/],
    [{ 'roles/web/name.json': { node_name: 'db1' } }, 1, /"node_name" must be the name of the host/],
    [{ 'common/a\\b': '' }, 1, /a name that cannot be copied/],
    [{ 'roles/db/db.yaml': '' }, 0, /roles\/db\/db.yaml:1:1 warning skipped-file/],
    [
      { 'roles/db/bin/check.sh': undefined },
      1,
      /roles\/db\/db.json:1:\d+ error bad-script.* \/etc\/muster-deploy\/common\/bin\/check.sh is not among/,
    ],
    [{ 'roles/web/bin/check.sh': 'exit 0' }, 1, /roles\/web\/bin\/check.sh is not executable/],
    [{ 'roles/web/bin/check.sh': '#!/bin/sh\r\n' }, 1, /carriage return/],
    [{ 'hosts/s1/w.json': { watches: [{ type: 'nodes', handler: `"${script}" -q` }] } }, 1, /bad-script/],
    [{ 'roles/db/db.json': checked('db', ['/bin/bash', '-ec', `sh ${script}2; true`]) }, 1, /bad-script/],
    [
      { 'common/t.json': { templates: [{ source: '/etc/muster-deploy/common/t', destination: '/out' }] } },
      1,
      /missing-file/,
    ],
    [{ 'common/db.json5': { service: { name: 'db' } } }, 1, /duplicate-id/],
    [{ 'common/l': '-> missing' }, 1, /cannot be read/],
    [{ 'deploy.json5': '{' }, 1, /deploy.json5:1:2 error syntax/],
  ]
  for (const [files, code, err] of table) {
    const workspace = new Workspace(t)
    workspace.write({ ...fleet, ...files }, 'repo')
    t.match(await commandLine(['validate', workspace.path('repo')]), { code, err }, JSON.stringify(files))
  }
})

t.test('hosts with equal files are not equal if those name the directory of a host', async t => {
  const workspace = new Workspace(t)
  const own = { 'db.json': checked('db', ['/etc/muster-deploy/hosts/a/x.sh']), 'x.sh': '#!/bin/sh' }
  workspace.write({ ...fleet, ...below('hosts/a', own), ...below('hosts/b', own) }, 'repo')
  const { err } = await commandLine(['validate', workspace.path('repo')])
  t.match(err, /hosts\/b\/db.json:1:\d+ error bad-script.*\n1 error/s)
})

t.test('plan covers each host directory and each role', async t => {
  const workspace = new Workspace(t)
  workspace.write({
    ...below('old', fleet),
    ...below('new', { ...fleet, 'roles/web/web.json': undefined, 'common/ssh.json': { service: { name: 'ssh' } } }),
  })
  const { code, out } = await commandLine(['plan', workspace.path('old'), workspace.path('new')])
  t.match(
    [code, out],
    [
      2,
      /^On db1, s1, web-\*:\n\+ service ssh .*On web-\*:\n- service web +\S+old\/roles\/web\/web.json:1\n.*Service web loses all/s,
    ],
  )
  const stages = await commandLine(['plan', '-stages', workspace.path('old'), workspace.path('new')])
  t.match(stages, { code: 1, err: /cannot know the hosts that match "web-\*"/ })
})
