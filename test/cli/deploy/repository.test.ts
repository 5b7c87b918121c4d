// What `muster deploy` makes of commits and clones. A stub stands in for the cluster.
import fs from 'node:fs'
import t from 'tap'
import { expectedMessage, listen, programs } from '../other-programs.js'
import { coloredParts } from '../../support/colors.js'
import { start, threeHosts, web } from './stub-cluster.js'
import { localCopy, Workspace, type Files } from './support.js'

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
  t.equal(await stages(), 'abc', 'an abbreviated ID is resolved, and that host has proven the change')
  t.notOk(
    requests.some(request => request.startsWith('PUT')),
    'a dry run takes no lock',
  )

  await workspace.sh(
    'git clone -q --depth=1 "file://$PWD" ../shallow; git init -q ../stale; cd ../stale; git fetch -q ../repo "$1"; git checkout -q "$1"',
    first,
  )
  t.equal(await stages([], { clone: 'shallow' }), 'abc')
  t.match(await stages([], { clone: 'stale' }), /^rejected: .*a: the running commit \w+ is not in this clone/s)
  t.equal(await stages(['-first=a'], { clone: 'stale' }), 'a bc')
  await workspace.sh('git -C ../stale remote add upstream "$PWD"')
  t.match(await stages([], { clone: 'stale' }), /^rejected: .*a: HEAD does not contain the running commit/s)
  t.equal(await stages([first], { clone: 'stale' }), 'abc')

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
    t.match(await deploy([flag]), { code: 1, err: /is no user name|is not a plain absolute path/ }, flag)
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
    [{ 'hosts/C/x.json': {} }, /has C and c for the same node/],
    [
      { '.gitattributes': 'lib/* filter=sops', 'lib/x': '', 'common/x': '-> ../lib/x' },
      /"common\/x" is stored through a git filter/,
    ],
    [{ 'common/d/a.ctmpl': 'x\n{{ range service "a" }}' }, /^common\/d\/a\.ctmpl:2:\d+ error bad-template/],
    [{ 'hosts/c/k.json': { kv: [{ key: 'k', value: 'v' }] } }, /error servers-only/],
    [{ 'deploy.json5': '{\n  role: {} }' }, /^deploy\.json5:2:3 error unknown-key.*"roles"/],
    [{ 'deploy.json5': { roles: { web: 'a' } } }, /"roles" must be an object such as/],
    [{ 'deploy.json5': { user: '-oProxyCommand=x' } }, /"user" must be a user name/],
    [
      { 'deploy.json5': { roles: { r: ['a'] } }, 'roles/r/empty.json': {} },
      /"roles\/r\/empty.json" collides with "common\/empty.json"/,
    ],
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
  t.strictSame(new Set(requests), new Set(['GET /v1/agent/members']), 'it needs neither the lock nor a leader')
})

t.test('the rollback skips a host that no copy has reached, and does not rely on its report', async t => {
  const { workspace, first, deploy } = await start(t)
  await workspace.commit({ 'common/cart.json': { service: { name: 'cart' } } })
  workspace.write({ 'bin/rsync': '#!/bin/sh\ncase "$*" in *@c:*) echo "ssh: Connection refused"; exit 12;; esac\n' })
  const { out } = await deploy(['-format=json'], { env: { RSYNC_RSH: 'unused' } })
  t.match(JSON.parse(out), { Rollback: `muster deploy ${first} -skip=c -allow-removal=cart` })
})

t.test('on a terminal, the verdicts of a deployment have colors', async t => {
  const { workspace, deploy } = await start(t, threeHosts, { hasManifests: true })
  await deploy([localCopy])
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
  t.match(await deploy([], { env }), { code: 1, err: /git is not installed/ })
  fs.mkdirSync(env.PATH)
  fs.symlinkSync(await workspace.sh('command -v git'), workspace.path('bin/git'))
  t.match(await deploy([], { env }), { code: 1, err: /rsync and ssh are not installed.*-copy/s })
  t.match(await deploy(['-dry-run'], { env }), { code: 0 })
})

t.test('after a failed copy, the running copies end and no other starts', async t => {
  const hosts = Array.from({ length: 80 }, (_, i) => `h${String(i).padStart(2, '0')}`)
  const { workspace, deploy, runs, first } = await start(
    t,
    {
      'common/empty.json': {},
      ...Object.fromEntries(hosts.map(host => [`hosts/${host}/empty.json`, {}])),
    },
    { members: [] },
  )
  runs(first, hosts)
  const second = await workspace.commit({})
  // The other copies wait until the first has failed.
  const copy = `echo "$MUSTER_HOST $(cat "$MUSTER_SOURCE/hosts/$MUSTER_HOST/REVISION")" >> ../copies
    if [ "$MUSTER_HOST" = h00 ]; then echo 'no route to https://u:secret@h00' >&2; echo "$MUSTER_SOURCE" > ../failed; exit 3; fi
    until [ -s ../failed ] && [ ! -e "$(cat ../failed)" ]; do sleep 0.05; done`
  const { code, out, err } = await deploy([`-copy=${copy}`, '-format=json'])
  t.match([code, err], [2, /h00: the copy failed: exit status 3\n +no route to https:\/\/u:[^s]/])
  const others = hosts.slice(1, 16).flatMap(host => [`${host} `, `${host} `, `${host} ${second}`])
  t.strictSame(workspace.read('copies')?.split('\n').slice(0, -1).sort(), ['h00 ', ...others])
  t.match(JSON.parse(out), {
    Outcome: 'failed',
    Stages: { length: 4 },
    Hosts: { 0: { State: 'copy-failed', Base: first }, 15: { State: 'copied' }, 16: { State: 'pending' } },
  })
  t.notMatch(err, /: verified/, 'it waits for no host')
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

t.test('a squash merge undoes nothing, and only a commit ID or a tag may go back', async t => {
  const { workspace, first, runs, stages, deploy } = await start(t)
  await workspace.sh('git branch -m main; git branch old; git tag v1; git checkout -q -b fix')
  runs(await workspace.commit({ 'hosts/a/web.json': web(2) }, 'Move web'))
  await workspace.sh('git checkout -q main')
  await workspace.commit({ 'common/cart.json': { service: { name: 'cart' } } })
  t.match(await stages(), /^rejected: .*Error: a: HEAD does not contain/s)
  await workspace.sh('git merge -q --squash fix; git commit -q -m Squash')
  await workspace.commit({ 'hosts/a/web.json': web(3) })
  t.equal(await stages(), 'a bc')
  for (const name of ['old', 'refs/heads/old'])
    t.match(
      await stages([name]),
      new RegExp(`^rejected: .*a: ${name} does not contain.*muster deploy ${first.slice(0, 7)}`, 's'),
    )
  for (const name of ['v1', first, 'fix~1'])
    t.match(await deploy(['-dry-run', name]), { code: 0, err: /a: this deployment undoes .* "Move web"/ })
  await workspace.sh('git tag old main')
  t.match(await deploy(['-dry-run', 'old']), { code: 1, err: /"old" is ambiguous/ })
  workspace.write({ 'repo/.git/config': '[' })
  t.match(await deploy(['-dry-run']), { code: 1, err: /bad config line/ })
})
