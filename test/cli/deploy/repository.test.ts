// What `muster deploy` makes of commits and clones. A stub stands in for the cluster.
import fs from 'node:fs'
import t, { type Test } from 'tap'
import { kvPath } from '../../../src/cli/kv/keys.js'
import { startApiStub } from '../../support/api-stub.js'
import { expectedMessage, listen, programs } from '../other-programs.js'
import { coloredParts } from '../../support/colors.js'
import { localCopy, Workspace, type Files } from './support.js'

const web = (port: number) => ({ service: { name: 'web', port } })
const threeHosts = {
  'common/empty.json': {},
  'hosts/a/web.json': web(1),
  'hosts/b/web.json': web(1),
  'hosts/c/web.json': web(1),
}

/** Every agent is healthy, and runs what `revisions` has. */
async function start(t: Test, files: Files = threeHosts) {
  const workspace = new Workspace(t)
  const revisions = new Map<string, string>()
  const isBetweenCopies = (): boolean => /\?node=[^&]*&settled/.test(requests.at(-1) ?? '')
  const status = () => ({
    body: {
      State: 'ok',
      Agents: { Unknown: [] },
      Revisions: [...revisions].map(([host, Revision]) => ({ Revision, Directory: `/d/hosts/${host}`, Nodes: [host] })),
      Unmet: isBetweenCopies() ? [{ Code: 'revision', Message: 'REVISION is missing, empty or invalid' }] : [],
      Unverified: [],
      Problems: [],
    },
  })
  const lock = { Key: 'k', Session: 's', Flags: 'flags', Value: null, LockIndex: 1, CreateIndex: 1, ModifyIndex: 1 }
  const key = kvPath('muster/deploy/.lock')
  const instances = (ID: string, nodes: string[]) => ({
    body: nodes.map(Node => ({ Node: { Node }, Service: { ID, Service: ID }, Checks: [] })),
  })
  const { port, requests } = await startApiStub(t, {
    'GET /v1/status/fleet': status,
    'GET /v1/agent/members': { body: [{ Name: 'extra', Status: 1, Tags: {} }] },
    'GET /v1/agent/config/settings': { body: [] },
    'GET /v1/health/service/web': instances('web', ['a', 'b', 'c']),
    'GET /v1/health/service/cart': instances('cart', ['a', 'b']),
    'PUT /v1/session/create': { body: { ID: 's' } },
    'PUT /v1/session/renew/s': {},
    'PUT /v1/session/destroy/s': {},
    [`GET ${key}`]: {
      body: JSON.stringify([lock]).replace('"flags"', '3304740253564472344'),
      headers: { 'X-Consul-Index': '1' },
    },
    [`PUT ${key}`]: { body: 'true' },
  })
  const runs = (revision: string, hosts = 'abc') => {
    for (const host of hosts) revisions.set(host, revision)
  }
  const deploy = (args: readonly string[], options = {}) => workspace.deploy(port, args, options)
  const stages = async (args: readonly string[] = [], options = {}) => {
    const { out, err } = await deploy(['-dry-run', '-format=json', ...args], options)
    const { Stages, Outcome } = JSON.parse(out) as { Stages: string[][]; Outcome: string }
    return Outcome === 'planned' ? Stages.map(stage => stage.join('')).join(' ') : `${Outcome}: ${err}`
  }
  const first = await workspace.commit(files)
  runs(first)
  return { workspace, first, runs, deploy, stages, requests }
}

t.test('each host is compared with the commit that it runs, whichever clone deploys', async t => {
  const { workspace, first, runs, stages, deploy, requests } = await start(t)
  t.equal(await stages(), 'abc')
  const second = await workspace.commit({
    'hosts/a/web.json': web(2),
    'hosts/b/web.json': web(2),
    'hosts/c/web.json': web(2),
  })
  t.equal(await stages(), 'a bc')
  runs(second.slice(0, 7), 'a')
  t.equal(await stages(), 'b ac', 'an abbreviated ID is resolved')
  t.notOk(
    requests.some(request => request.startsWith('PUT')),
    'a dry run takes no lock',
  )

  await workspace.sh(
    'git clone -q --depth=1 "file://$PWD" ../shallow; git init -q ../stale; cd ../stale; git fetch -q ../repo "$1"; git checkout -q "$1"',
    first,
  )
  t.equal(await stages([], { clone: 'shallow' }), 'b ac')
  t.match(await stages([], { clone: 'stale' }), /^rejected: .*a: the running commit \w+ is not in this clone/s)
  t.equal(await stages(['-first=a'], { clone: 'stale' }), 'a bc')
  await workspace.sh('git -C ../stale remote add origin "$PWD"')
  t.match(await stages([], { clone: 'stale' }), /^rejected: .*a: HEAD does not contain the running commit/s)
  t.equal(await stages([first], { clone: 'stale' }), 'a bc')

  workspace.write({ 'repo/hosts/c/web.json': 'invalid' })
  t.match(await deploy(['-dry-run'], { clone: 'repo/hosts' }), {
    code: 0,
    err: /not committed.*no file in hosts\/NAME for them: extra/s,
  })
})

t.test('a lost name stops the deployment, unless a commit since the base or the flag allows it', async t => {
  const { workspace, first, runs, deploy, stages } = await start(t)
  const rename = (name: string, message?: string) =>
    workspace.commit(
      Object.fromEntries(['a', 'b', 'c'].map(host => [`hosts/${host}/web.json`, { service: { name } }])),
      message,
    )
  await rename('wbe')
  const { code, out, err } = await deploy([localCopy, '-format=json'])
  t.match(
    [code, err],
    [2, /web would leave DNS.* a, b, c \(hosts\/a\/web\.json:1\).*-allow-removal=web.*"Allow-Removal: web"/s],
  )
  t.match(JSON.parse(out), {
    Outcome: 'would-lose-names',
    LostNames: [{ Name: 'web', Hosts: ['a', 'b', 'c'] }],
    Rollback: /^$/,
  })
  t.equal(workspace.read('copies'), undefined)
  t.equal(await stages(['-allow-removal=web']), 'a bc')
  await rename('www', 'Rename\n\nAllow-Removal: web')
  const restored = await rename('web')
  await rename('wbe')
  t.equal(await stages(), 'a bc')
  runs(restored)
  t.match(await stages(), /^would-lose-names/, 'the trailer is older than the bases')
  t.equal(await stages([first]), 'a bc')
})

t.test('names, revisions and messages stay text', async t => {
  const odd = '-e$(touch pwned) ;x'
  const { workspace, runs, deploy, stages } = await start(t, { ...threeHosts, [`hosts/${odd}/empty.json`]: {} })
  await workspace.commit({}, '$(touch pwned)\n\nAllow-Removal: `touch pwned`')
  runs('--output=pwned', 'a')
  runs('HEAD', 'b')
  await workspace.sh('git branch 1234abc')
  t.match(await deploy([]), { code: 1, err: /is no host name for ssh/ })
  t.match(await deploy(['--', '--output=pwned']), { code: 1, err: /names no commit/ })
  for (const flag of ['-user=-oProxyCommand=x', '-target=/a;b', '-target=/'])
    t.match(await deploy([flag]), { code: 1, err: /usage:/ }, flag)
  t.match(await deploy([localCopy]), {
    code: 0,
    err: /a: the revision "--output=pwned" is no commit ID.*b: the revision "HEAD"/s,
  })
  t.equal(workspace.read(`machines/${odd}/hosts/${odd}/empty.json`), '{}')
  t.equal(await workspace.sh('find .. -name pwned'), '')
  runs('1234abc', 'a')
  t.match(
    await stages([`-skip=${odd}`]),
    /^rejected: .*commit 1234abc is not in this clone/s,
    'a branch is no commit ID',
  )
})

t.test('a machine gets the original bytes of its own files, with the targets of links', async t => {
  const target = '/nowhere/deploy'
  const config = { templates: [{ source: `${target}/common/lib/source`, destination: '/out' }] }
  const { workspace, first, deploy } = await start(t, {
    ...threeHosts,
    '.gitattributes': '* export-ignore\n',
    'common/template.json': config,
    'common/lib': '-> ../library',
    'library/source': 'text',
    'library/run.sh': '#!/bin/sh\n',
    'hosts/a/scripts/run.sh': '-> ../../../common/lib/run.sh',
  })
  const umask = process.umask(0o077)
  const result = await deploy([localCopy, `-target=${target}/`]).finally(() => process.umask(umask))
  t.match(result, { code: 0 }, result.err)
  t.strictSame((await workspace.sh('cd ../machines/a; find . -mindepth 1 -printf "%P %y %m\\n" | sort')).split('\n'), [
    'common d 755',
    'common/empty.json f 644',
    'common/lib d 755',
    'common/lib/run.sh f 755',
    'common/lib/source f 644',
    'common/template.json f 644',
    'hosts d 755',
    'hosts/a d 755',
    'hosts/a/REVISION f 644',
    'hosts/a/scripts d 755',
    'hosts/a/scripts/run.sh f 755',
    'hosts/a/web.json f 644',
  ])
  t.strictSame(
    [workspace.read('machines/a/common/template.json'), workspace.read('machines/a/hosts/a/REVISION')],
    [JSON.stringify(config), `${first}\n`],
  )
})

t.test('a commit that cannot be copied, or is invalid on any host, exits with 1', async t => {
  const { workspace, first, deploy, requests } = await start(t)
  const table: readonly (readonly [Files, RegExp])[] = [
    [{ 'common/l': '-> missing' }, /"common\/l" is a link to "missing", which is not in the commit/],
    [{ 'common/l': '-> ../../.gitconfig' }, /outside the commit/],
    [{ 'common/l': `-> ${workspace.path('.gitconfig')}` }, /outside the commit/],
    [{ 'common/l': '-> l' }, /leads into a loop/],
    [{ 'common/d/l': '-> ..' }, /a link to a directory that contains it/],
    [{ 'common/d/a\\b': '' }, /a name that cannot be copied/],
    [{ 'common/d/big': 'version https://git-lfs.github.com/spec/v1\n' }, /stored through a git filter/],
    [{ 'common/empty.json': undefined }, /has no directory common/],
    [{ 'hosts/web.json': web(1) }, /would reach no machine/],
    [{ 'hosts/c/cart.jsn': {} }, /^hosts\/c\/cart\.jsn:1:1 warning/],
    [
      { 'hosts/c/a.json': '{ pid_file: "/etc/muster-deploy/p", prot: 1 }' },
      /^hosts\/c\/a\.json:1:37 error unknown-key.*\n.*"\/etc\/muster-deploy\/p"/,
    ],
  ]
  for (const [files, message] of table) {
    await workspace.commit(files)
    t.match(await deploy([localCopy, '-skip=c']), { code: 1, err: message })
    await workspace.sh('git reset -q --hard "$1"', first)
  }
  t.strictSame(requests, [])
})

t.test('the rollback skips a host that no copy has reached, and does not rely on its report', async t => {
  const { workspace, first, deploy } = await start(t)
  await workspace.commit({ 'common/cart.json': { service: { name: 'cart' } } })
  workspace.write({ 'bin/rsync': '#!/bin/sh\ncase "$*" in *@c:*) exit 12;; esac\n' })
  const { out } = await deploy(['-format=json'], { env: { RSYNC_RSH: 'unused' } })
  t.match(JSON.parse(out), { Rollback: `muster deploy ${first} -skip=c -allow-removal=cart` })
})

t.test('on a terminal, the verdicts of a deployment have colors', async t => {
  const { workspace, deploy } = await start(t)
  const colors = async (...args: readonly string[]) => {
    const { out, err } = await deploy(args, { color: true })
    return coloredParts(out + err).map(part => part.replaceAll(/\b[\da-f]{10}\b/g, 'ID'))
  }
  const verified = 'green: verified'
  await workspace.commit({ 'hosts/a/web.json': web(2) })
  t.strictSame(await colors(localCopy), [verified, verified, verified, 'green: Deployed ID to 3 hosts.'])
  t.match(await colors('-copy=exit 3'), { 0: 'red: the copy failed' })
  await workspace.commit(Object.fromEntries(['a', 'b', 'c'].map(host => [`hosts/${host}/web.json`, {}])))
  t.strictSame(await colors(localCopy), ['red: Stopped'])
  await workspace.commit({ 'hosts/a/web.json': { prot: 1 } })
  t.strictSame(await colors(localCopy), ['red: error', 'red: 1 error', 'red: Error'])
})

t.test('a missing program is named', async t => {
  const { workspace, deploy } = await start(t)
  const env = { PATH: workspace.path('bin') }
  t.match(await deploy([], { env }), { code: 1, err: /git, rsync, and ssh are not installed/ })
  fs.mkdirSync(env.PATH)
  fs.symlinkSync(await workspace.sh('command -v git'), workspace.path('bin/git'))
  t.match(await deploy([], { env }), { code: 1, err: /rsync and ssh are not installed.*-copy/s })
  t.match(await deploy(['-dry-run'], { env }), { code: 0 })
})

t.test('after a failed copy, the running copies end and no other starts', async t => {
  const hosts = Array.from({ length: 80 }, (_, i) => `h${String(i).padStart(2, '0')}`)
  const { workspace, deploy, runs, first, requests } = await start(t, {
    'common/empty.json': {},
    ...Object.fromEntries(hosts.map(host => [`hosts/${host}/empty.json`, {}])),
  })
  runs(first, hosts as never)
  const second = await workspace.commit({})
  // The other copies wait until the first has failed.
  const copy = `echo "$MUSTER_HOST $(cat "$MUSTER_SOURCE/hosts/$MUSTER_HOST/REVISION")" >> ../copies
    if [ "$MUSTER_HOST" = h00 ]; then echo 'no route to https://u:secret@h00' >&2; echo "$MUSTER_SOURCE" > ../failed; exit 3; fi
    until [ -s ../failed ] && [ ! -e "$(cat ../failed)" ]; do sleep 0.05; done`
  const { code, out, err } = await deploy([`-copy=${copy}`, '-format=json'])
  t.match([code, err], [2, /h00: the copy failed: exit status 3\n +no route to https:\/\/u:[^s]/])
  const others = hosts.slice(1, 16).flatMap(host => [`${host} `, `${host} ${second}`])
  t.strictSame(workspace.read('copies')?.split('\n').slice(0, -1).sort(), ['h00 ', ...others])
  t.match(JSON.parse(out), {
    Outcome: 'failed',
    Stages: { length: 4 },
    Hosts: { 0: { State: 'copy-failed', Base: first }, 15: { State: 'copied' }, 16: { State: 'pending' } },
  })
  t.notOk(
    requests.some(request => request.includes('revision=')),
    'it waits for no host',
  )
})

void t.test('nothing is copied if another program has the port of the agent', async t => {
  const workspace = new Workspace(t)
  await workspace.commit(threeHosts)
  for (const [what, create] of Object.entries(programs)) {
    const port = await listen(t, create())
    for (const flags of [[], ['-dry-run']])
      t.match(
        await workspace.deploy(port, [localCopy, '-wait=1s', ...flags]),
        { code: 1, err: expectedMessage(what) },
        what,
      )
  }
  t.equal(workspace.read('copies'), undefined)
})
