import path from 'node:path'
import t from 'tap'
import { program, startAgent, writeConf } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { muster } from '../../support/muster.js'
import { run as runProgram } from '../../support/run.js'
import { until } from '../../support/until.js'

const root = 'c0ffee00-0000-4000-8000-000000000001'
const operator = 'c0ffee00-0000-4000-8000-000000000002'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root } }

void t.test('reload shows what the watcher has applied, as far as the token may read it', async t => {
  const agent = await startAgent(t, { shortPaths: true, conf: { 'agent.json': { acl, reject_api_overrides: false } } })
  const run = (token: string, ...args: string[]) => muster(args, { agent, env: { CONSUL_HTTP_TOKEN: token } })
  await run(root, 'acl', 'agent-tokens')
  await run(root, 'acl', 'policy', 'create', '-name=operator', '-rules=agent_prefix "" { policy = "write" }')
  await run(root, 'acl', 'token', 'create', `-secret=${operator}`, '-policy-name=operator')
  writeConf(path.join(agent.conf, 'web3.json'), { service: { name: 'web3' }, node_meta: { rack: 'r1' } })
  await until('the watcher has applied the file', () => agent.output().includes('file=conf/web3.json'))
  const { code, out } = await run(root, 'reload')
  t.strictSame(
    [
      code,
      ...out
        .replace(/\d\d:\d\d:\d\d|\d+ ms/g, 'T')
        .replace(/\d{4}-\d\d-\d\d /, '')
        .split('\n'),
    ],
    [
      0,
      'Applied automatically at T:',
      '  + service web3  conf/web3.json:2',
      '  ~ setting node_meta',
      'The files have not changed since then.',
      'Configuration reload triggered: 0 added, 0 changed, 0 removed in T',
      '',
    ],
  )
  t.match(JSON.parse((await run(root, 'reload', '-format=json')).out), {
    AlreadyApplied: [{ At: String, Changes: [{ Op: 'add', ID: 'web3' }], Settings: ['node_meta'] }],
  })
  t.match(await run(root, 'reload', path.join(agent.conf, 'web3.json')), { code: 0, err: /^note: .* ignores/ })
  t.match(await run(root, 'reload', 'next'), { code: 1, out: /^$/, err: /does not read "next"; it reloads .*conf\n/ })
  t.match(await run(root, 'reload', path.join(agent.conf, 'absent.json')), { code: 1 })
  const hidden = await run(operator, 'reload')
  t.strictSame([hidden.out.includes('node_meta'), hidden.out.includes('web3')], [true, false])
  t.match(hidden.err, 'there are more changes, which this token may not read')
  await run(root, 'services', 'deregister', '-id=web3')
  t.match(await run(operator, 'plan'), { code: 2, out: /^Plan: 0 added/, err: 'there are more changes' })
  t.match(await run(root, 'reload'), {
    out: '+ service web3  conf/web3.json:2\n    restored from its unchanged file\n',
    err: /^$/,
  })
})

void t.test('reload prints its errors after the list of earlier changes, which can be long', async t => {
  const agent = await startAgent(t, { shortPaths: true })
  writeConf(path.join(agent.conf, 'web3.json'), { service: { name: 'web3' } })
  await until('the watcher has applied the file', () => agent.output().includes('file=conf/web3.json'))
  writeConf(path.join(agent.conf, 'bad.json'), { service: { name: 'bad', prot: 80 } })
  const reload = [process.execPath, program, 'reload', `-http-addr=127.0.0.1:${agent.http}`]
  t.match(await runProgram('sh', ['-c', '"$@" 2>&1', 'sh', ...reload]), { code: 1, out: /service web3[^]*"prot"/ })
})

void t.test('explain names the invalid files that concern a service, also for root without a token', async t => {
  const agent = await startAgent(t, {
    shortPaths: true,
    conf: { 'agent.json': { acl }, 'a.json': { service: { name: 'shop' } } },
  })
  await muster(['acl', 'agent-tokens'], { agent, env: { CONSUL_HTTP_TOKEN: root } })
  for (const name of ['a', ...'bcdefghijkl'.split(''), 'zone'])
    writeConf(path.join(agent.conf, `${name}.json`), { service: { name, prot: 1 } })
  writeConf(path.join(agent.conf, 'yard.yaml'), 'service: { name: yard }')
  await muster(['reload'], { agent })
  const notes = async (name: string) => (await muster(['explain', name], { agent })).out.match(/^Note: .*conf\/.*/gm)
  t.match((await notes('billing'))?.[0], 'this error may be the cause: conf/a.json:4')
  t.match((await notes('zone'))?.[0], 'conf/zone.json:4', 'the file of that name comes first')
  t.match((await notes('yard'))?.[0], 'this warning may be the cause: conf/yard.yaml')
  const ofRunning = await notes('v2.shop')
  t.match([ofRunning?.length, ofRunning?.[0]], [1, 'is not in effect: conf/a.json:4'])
})

void t.test('services and explain show the address that DNS gives, no port 0, and maintenance mode', async t => {
  const ports = [
    { name: 'http', port: 80, default: true },
    { name: 'metrics', port: 90 },
  ]
  const services = [
    { name: 'bare' },
    { name: 'drained', port: 80 },
    { name: 'named', address: '10.0.0.1', ports },
    { name: 'tagged', address: '10.0.0.2', port: 80, tagged_addresses: { lan_ipv4: { address: '10.0.0.3' } } },
  ]
  const agent = await startAgent(t, { dev: true, conf: { 'all.json': { services } } })
  const run = async (...args: string[]) => (await muster(args, { agent })).out
  await run('maint', '-enable', '-service=drained')
  t.strictSame(
    (await run('services'))
      .trim()
      .split('\n')
      .slice(1)
      .map(line => line.split(/ +/).slice(2, 4).join(' ')),
    ['127.0.0.1 passing', '127.0.0.1:80 maintenance', '10.0.0.1:80 passing', '10.0.0.3:80 passing'],
  )
  t.match((await dig(agent, 'tagged.service.consul')).answer, [/10\.0\.0\.3$/])
  t.match(JSON.parse(await run('services', '-format=json')), [
    { Address: /^$/ },
    { Status: 'critical', Maintenance: true },
  ])
  for (const [name, address] of [
    ['bare', '127.0.0.1'],
    ['named.service.metrics.port.consul', '10.0.0.1:90'],
    ['_metrics._tcp.named.service.consul', '10.0.0.1:90'],
    ['tagged', '10.0.0.3:80'],
  ] as const)
    t.match(await run('explain', name), ` on n1 at ${address} is in DNS`)
})

void t.test('the first failure of a check is logged once, for a service and for an external node', async t => {
  const check = (port: number) => ({ tcp: `127.0.0.1:${port}`, interval: '1s' })
  const nodes = [{ name: 'rds', address: '127.0.0.1', check: { name: 'up', ...check(1) } }]
  const agent = await startAgent(t, { conf: { 'web.json': { service: { name: 'web', check: check(2) }, nodes } } })
  const failures = () => agent.output().match(/\[WARN\].*check failed at its first run: .*refused/g) ?? []
  await until('both are logged', () => failures().length === 2)
  writeConf(path.join(agent.conf, 'web.json'), { service: { name: 'web', check: check(3) }, nodes })
  await until('the changed check is logged', () => failures().some(line => line.includes(':3')))
  t.match(
    failures().sort((a, b) => a.indexOf('service=web') - b.indexOf('service=web')),
    [/node=rds check=up status=critical/, /check=service:web service=web status=critical .*:2/, /:3/],
  )
  t.equal(failures().length, 3)
})

void t.test('muster reload applies a commented-out file, and fails for an emptied one', async t => {
  const agent = await startAgent(t, { conf: { 'web.json': { service: { name: 'web' } } } })
  const reloadWith = (text: string) => {
    writeConf(path.join(agent.conf, 'web.json'), text)
    return muster(['reload'], { agent })
  }
  const services = async (): Promise<unknown> => (await agent.api('/v1/agent/services')).json()
  t.match(await reloadWith(''), { code: 1, err: /the file is empty/ })
  t.match(await services(), { web: { Service: 'web' } })
  t.match(await reloadWith('// { service: { name: "web" } }'), { code: 0, out: /- service web/ })
  t.strictSame(await services(), {})
})
