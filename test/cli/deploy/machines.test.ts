// What `muster deploy` makes of the files that the machines have. A stub reports their manifests.
import fs from 'node:fs'
import t, { type Test } from 'tap'
import { start, threeHosts, web } from './stub-cluster.js'
import { localCopy, type Files } from './support.js'

async function deployed(t: Test, files: Files = threeHosts, members = ['a', 'b', 'c']) {
  const fleet = await start(t, files, { members, hasManifests: true })
  const { code, err } = await fleet.deploy([localCopy])
  if (code !== 0) throw new Error(err)
  fleet.workspace.write({ copies: undefined })
  return fleet
}

t.test('changes made by hand stop a deployment, until they are committed or overwritten', async t => {
  const { workspace, deploy, stages } = await deployed(t, { ...threeHosts, 'common/d/x.sh': '#!/bin/sh' })
  const hotFix = { 'a/hosts/a/web.json': web(2), 'b/hosts/b/web.json': web(2), 'c/hosts/c/web.json': web(2) }
  workspace.write({ ...hotFix, 'a/common/new': '', 'b/common/empty.json': undefined }, 'machines')
  fs.chmodSync(workspace.path('machines/c/common/d/x.sh'), 0o644)
  await workspace.commit({ 'hosts/a/web.json': web(2) })
  for (const flags of [[], ['-dry-run']]) {
    const { code, out, err } = await deploy([localCopy, '-format=json', ...flags])
    t.match([code, err], [2, /b: deleted common\/empty.json\n.*-overwrite=a -overwrite=b -overwrite=c\./s])
    const { Outcome, Drift } = JSON.parse(out) as { Outcome: string; Drift: object[] }
    t.strictSame(
      [Outcome, ...Drift.map(one => Object.values(one).join(' ')).sort()],
      [
        'drift',
        'a common/new added',
        'b common/empty.json deleted',
        'b hosts/b/web.json edited',
        'c common/d/x.sh edited',
        'c hosts/c/web.json edited',
      ],
    )
  }
  t.equal(workspace.read('copies'), undefined)
  t.equal(await stages(['-overwrite=a', '-skip=b', '-skip=c']), 'a')
  t.equal(await stages(['-overwrite=*']), 'a b c', 'each host counts as changed')
  t.match(await deploy([localCopy, '-overwrite=*']), { code: 0, err: /^Overwriting: / })
  t.equal(await stages(), 'abc')
})

t.test('a host without REVISION has drift only in the files that the commit would not leave as they are', async t => {
  const { workspace, stages, deploy } = await start(t, threeHosts, { members: ['a', 'b', 'c'], hasManifests: true })
  workspace.write({ 'a/hosts/a/web.json': web(1), 'b/hosts/b/web.json': web(2) }, 'machines')
  t.match(await stages(), /^drift: .* by hand on b:/s)
  workspace.write({ 'machines/b/hosts/b/REVISION': '' })
  t.match(await stages(), /^b /, 'a copy that has not ended is no drift, and goes first')
  t.match(await deploy(['-dry-run', '-skip=b']), { code: 0, err: /^$/ })
})

t.test('an edit during the deployment stops it before that stage', async t => {
  const { workspace, deploy, first } = await deployed(t)
  await workspace.commit({ 'common/x': '' })
  const copy = `${localCopy} && touch ~/machines/c/common/note`
  const { out } = await deploy([copy, '-format=json'])
  t.match(JSON.parse(out), { Outcome: 'drift', Drift: [{ Host: 'c' }], Rollback: `muster deploy ${first} -skip=c ` })
  t.equal(workspace.read('copies'), 'a\na\na\n')
})

t.test('the empty REVISION arrives alone, and the commit ID only after a verified copy', async t => {
  const { workspace, deploy } = await deployed(t, { ...threeHosts, 'common/old': '' })
  const commit = await workspace.commit({ 'common/old': undefined, 'common/new': '' })
  const log = 'echo $(cd "$MUSTER_SOURCE"; ls common; cat hosts/*/REVISION) >> ~/sources'
  const others = ['-skip=b', '-skip=c']
  t.match(await deploy([localCopy.replace(' --delete', '').concat(`; ${log}`), ...others]), {
    code: 2,
    out: /a: the copy failed: .* differ from the commit: common\/old\n/,
  })
  t.equal(workspace.read('machines/a/hosts/a/REVISION'), '')
  t.match(await deploy([`${localCopy}; ${log}`, '-first=b', '-skip=a', '-skip=c']), { code: 0 })
  t.strictSame(workspace.read('sources')?.split('\n').slice(2, -1), [
    'empty.json old',
    'empty.json new',
    `empty.json new ${commit}`,
  ])
  t.match(await deploy(['-copy=true', '-skip=a', '-skip=b']), { code: 2, out: /it has not reached .*hosts\/c/ })
})

t.test('a file concerns each service of a host, until a host of that service has passed with it', async t => {
  const files = { 'deploy.json5': {}, 'common/lb.ctmpl': '1' }
  const { workspace, deploy, stages, responses, unverified } = await deployed(t, files, ['a', 'b', 'c', 'd'])
  for (const host of 'bcd')
    responses[`GET /v1/catalog/node-services/${host}`] = { body: { Services: [{ Service: 'LB' }] } }
  await workspace.commit({ 'common/lb.ctmpl': '2' })
  t.equal(await stages(), 'a b cd')
  await deploy([localCopy, '-skip=b', '-skip=c', '-skip=d'])
  t.equal(await stages(), 'b acd', 'a host without the service proves nothing for it')
  await deploy([localCopy, '-skip=c', '-skip=d'])
  t.equal(await stages(), 'abcd')
  unverified.push({ Code: 'maintenance', Message: '', Nodes: ['b'], Service: 'other' })
  t.equal(await stages(), 'abcd')
  unverified.push({ Code: 'maintenance', Message: '', Nodes: ['b'], Service: 'lb' })
  t.equal(await stages(), 'c abd')
})

t.test('only a host that has a tag from a check proves a change for that tag', async t => {
  const db = (interval: string) => ({
    service: { name: 'db', tags: ['v1'], tags_from_checks: { replica: { tcp: '127.0.0.1:1', interval } } },
  })
  const { workspace, stages, responses } = await deployed(t, { 'deploy.json5': {}, 'common/db.json': db('1s') })
  for (const [host, Tags] of Object.entries({ a: [], b: ['replica', 'v1'], c: ['replica', 'v1'] }))
    responses[`GET /v1/catalog/node-services/${host}`] = { body: { Services: [{ Service: 'db', Tags }] } }
  await workspace.commit({ 'common/db.json': db('2s') })
  t.equal(await stages(), 'a b c')
  await workspace.commit({ 'common/db.json': db('1s'), 'common/replica.sh': '' })
  t.equal(await stages(), 'a b c')
  for (const host of 'bc')
    responses[`GET /v1/catalog/node-services/${host}`] = { body: { Services: [{ Service: 'db', Tags: ['v1'] }] } }
  t.equal(await stages(), 'a bc', 'a written tag needs no proof of its own')
})

t.test('other programs get time to read a changed file before the commit ID arrives', async t => {
  const { workspace, deploy } = await deployed(t, { 'common/lb.ctmpl': '1', 'hosts/a/web.json': web(1) }, ['a'])
  await workspace.commit({ 'common/lb.ctmpl': '2' })
  await deploy([`${localCopy}; '${process.execPath}' -p 'Date.now()' >> ~/times`])
  const [, files = 0, revision = 0] = workspace.read('times')?.split('\n').map(Number) ?? []
  t.ok(revision - files >= 3000)
})

t.test('a directory reaches its host in the spelling of the agent', async t => {
  const { workspace } = await deployed(t, { 'common/empty.json': {}, 'hosts/A/web.json': web(1) }, ['a'])
  t.equal(workspace.read('machines/a/hosts/a/web.json'), JSON.stringify(web(1)))
})

t.test('a host whose directory is gone gets common alone', async t => {
  const { workspace, deploy } = await deployed(t, threeHosts, ['a', 'b', 'c', 'extra'])
  await workspace.commit({ 'hosts/c/web.json': undefined })
  t.match(await deploy([localCopy]), { code: 0, out: /to 3 hosts/, err: /Left alone.*: extra\n/ })
  t.equal(workspace.read('machines/c/hosts/c/web.json'), undefined)
})

t.test('a manifest that the servers cannot read stops the deployment, and a denied one is a warning', async t => {
  const { stages, responses, deploy } = await deployed(t)
  responses['GET /v1/status/manifest/a'] = { status: 503, body: 'cannot be reached' }
  t.match(await stages(['-wait=0s']), /^rejected: .*a: the manifest cannot be read/s)
  responses['GET /v1/status/manifest/a'] = { status: 403, body: 'Permission denied' }
  t.match(await deploy(['-dry-run']), { code: 0, err: /a: the token may not read the manifest/ })
})

t.test('a commit may change the domain that the agents run only with consent', async t => {
  const { workspace, deploy, stages } = await deployed(t)
  await workspace.commit({ 'common/dns.json': { domain: 'corp', alt_domain: 'new' } })
  t.equal(await stages(), 'a bc', 'the agents have this domain from another file')
  await workspace.commit({ 'common/dns.json': { domain: 'consul' } })
  t.match(await deploy([localCopy]), {
    code: 2,
    err: /^Stopped: lookups that rely on domain=corp would fail.* on a, b, c \(common\/dns.json:1\)\.\n/,
  })
  t.equal(workspace.read('copies'), undefined)
  t.match(await stages(['-allow-removal=*']), /^would-lose-names/)
  t.match(await deploy(['-dry-run', '-allow-removal=domain=corp']), { code: 0, err: /^$/ })
  await workspace.commit({}, 'Move\n\nAllow-Removal: domain=corp')
  t.equal(await stages(), 'a bc')
})

t.test('without a manifest, the DNS settings of the base count', async t => {
  const { workspace, stages } = await start(t, { ...threeHosts, 'hosts/b/dns.json': { ports: { dns: 53 } } })
  await workspace.commit({ 'hosts/b/dns.json': undefined })
  t.match(await stages(), /^would-lose-names: .*ports.dns=53 would fail.* on b\.\n/s)
})

t.test('a commit may require passing checks only if each name has an instance without a warning', async t => {
  const { workspace, stages, responses } = await start(t)
  await workspace.commit({ 'common/dns.json': { dns_config: { only_passing: true } } })
  t.equal(await stages(), 'a bc')
  const Checks = [{ CheckID: 'c', Status: 'warning' }]
  const Service = { ID: 'web', Service: 'web' }
  responses['GET /v1/health/service/web'] = { body: [{ Node: { Node: 'c' }, Service, Checks }] }
  t.match(await stages(), /^Stopped: web would leave DNS/m)
})

t.test('the trailer of a first deployment counts', async t => {
  const files = { ...threeHosts, 'common/dns.json': { domain: 'lan' } }
  const { workspace, stages } = await start(t, files, { members: ['a', 'b', 'c'], hasManifests: true })
  t.match(await stages(), /^would-lose-names: .*"Allow-Removal: domain=corp"/s)
  await workspace.commit({}, 'Move\n\nAllow-Removal: domain=corp')
  t.equal(await stages(), 'a bc')
})
