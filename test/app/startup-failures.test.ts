import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { copyLiveDirectory } from '../support/copy-live-directory.js'
import { musterProcess as muster } from '../support/muster.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'

const quick = ['-http-port=0', '-dns-port=0', '-bind=127.0.0.1'] as const

void t.test('an unusable data directory fails startup with the cause and a hint, and no stack trace', async t => {
  const folder = temporaryDirectory(t, { file: 'x', taken: { registered: 'a file in the place of a folder' } })
  for (const [dataDir, why] of [
    [path.join(folder, 'file'), /file already exists/],
    [path.join(folder, 'file', 'below'), /not a directory/],
    [path.join(folder, 'taken'), /file already exists/],
    ['/proc/nobody-makes-folders-here', /no such file or directory/],
  ] as const) {
    const { code, err } = await muster(['agent', ...quick, `-data-dir=${dataDir}`])
    t.equal(code, 1)
    t.match(err, `==> cannot use the data directory ${dataDir}: `)
    t.match(err, why)
    t.match(err, /-data-dir/, 'the hint names the flag')
    t.notMatch(err, /^ +at /m)
  }
})

void t.test('a log file that cannot be written fails startup with a hint', async t => {
  const { code, err } = await muster([
    'agent',
    ...quick,
    '-dev',
    `-log-file=${path.join(temporaryDirectory(t, { file: '' }), 'file', 'agent.log')}`,
  ])
  t.equal(code, 1)
  t.match(err, /^==> cannot write the log file .*\n {4}set log_file to a path/)
})

void t.test('a start deletes old log files, unless it fails because that agent is running', async t => {
  const old = `agent-${'1'.repeat(19)}.log`
  const logs = temporaryDirectory(t, { [old]: 'old' })
  const flags = [`-log-file=${path.join(logs, 'agent.log')}`, '-log-rotate-max-files=-1']
  const agent = await startAgent(t, { flags })
  await until('the old file is gone', () => !fs.existsSync(path.join(logs, old)))
  const [current = ''] = fs.readdirSync(logs)
  t.match(await muster(['agent', ...quick, `-data-dir=${agent.dataDir}`, ...flags]), { code: 1 })
  t.ok(fs.existsSync(path.join(logs, current)))
})

void t.test('a second agent on the same data directory fails to start and changes nothing in it', async t => {
  const agent = await startAgent(t, { conf: { 'web.json': { service: { name: 'web', port: 80 } } } })
  const state = () =>
    ['config/last-good', 'checks/state/journal', 'node-id'].map(name => {
      const file = path.join(agent.dataDir, name)
      return fs.existsSync(file) ? `${fs.statSync(file).ino} ${fs.readFileSync(file, 'utf8')}` : name
    })
  await agent.api('/v1/agent/reload', { method: 'PUT' })
  await until('the last valid config is saved', () => state()[0]?.includes('web.json'))
  const before = state()
  const conf = temporaryDirectory(t, { 'other.json': '{"service": {"name": "other"}}', 'broken.json': '{' })
  const rejected = await muster(['agent', ...quick, `-data-dir=${agent.dataDir}`, `-config-dir=${conf}`])
  t.equal(rejected.code, 1, 'with a broken file')
  fs.rmSync(path.join(conf, 'broken.json'))
  const second = await muster(['agent', ...quick, `-data-dir=${agent.dataDir}`, `-config-dir=${conf}`])
  t.equal(second.code, 1)
  t.match(
    second.err,
    `==> the directory ${agent.dataDir}/store is in use by process ${agent.child.pid ?? 0}\n    stop that agent`,
  )
  t.strictSame(state(), before)
  t.equal((await agent.api('/v1/agent/services')).status, 200)
})

void t.test('a second client agent on the same data directory fails to start, but one on a copy starts', async t => {
  const conf = { 'client.json': { server: false, retry_join: ['127.0.0.1:1'] } }
  const ports = ['-serf-lan-port=0', '-serf-wan-port=0', '-server-port=0']
  const agent = await startAgent(t, { conf, flags: ports })
  const confDir = temporaryDirectory(t, { 'client.json': JSON.stringify(conf['client.json']) })
  t.match(await muster(['agent', ...quick, ...ports, `-data-dir=${agent.dataDir}`, `-config-dir=${confDir}`]), {
    code: 1,
    err: `==> the directory ${agent.dataDir} is in use by process ${agent.child.pid ?? 0}\n    stop that agent`,
  })
  const dataDir = path.join(temporaryDirectory(t), 'copy')
  copyLiveDirectory(agent.dataDir, dataDir)
  const clone = await startAgent(t, { conf, flags: [...ports, `-data-dir=${dataDir}`] })
  t.equal((await clone.api('/v1/agent/services')).status, 200)
})

void t.test('the PID file of a running agent blocks startup; a stale or invalid PID file is replaced', async t => {
  const pidFile = path.join(temporaryDirectory(t), 'pid')
  const agent = await startAgent(t, { dev: true, flags: [`-pid-file=${pidFile}`] })
  t.equal(fs.readFileSync(pidFile, 'utf8'), `${agent.child.pid ?? 0}\n`)
  const second = await muster(['agent', ...quick, '-dev', `-pid-file=${pidFile}`])
  t.equal(second.code, 1)
  t.match(
    second.err,
    /^==> the pid file .* belongs to the agent with process id \d+, which is running\n {4}stop that agent/,
  )
  t.equal(fs.readFileSync(pidFile, 'utf8'), `${agent.child.pid ?? 0}\n`)
  await agent.stop()
  t.notOk(fs.existsSync(pidFile), 'the file is removed on exit')
  for (const left of [`${process.pid}\n`, '4194305\n', 'nonsense', '']) {
    fs.writeFileSync(pidFile, left)
    const next = await startAgent(t, { dev: true, flags: [`-pid-file=${pidFile}`] })
    t.equal(fs.readFileSync(pidFile, 'utf8'), `${next.child.pid ?? 0}\n`, `replaces ${JSON.stringify(left)}`)
    await next.stop()
  }
})

void t.test('an address that cannot be bound fails startup with the cause and the setting to change', async t => {
  const agent = await startAgent(t, { dev: true })
  for (const [flags, message, hint] of [
    [
      [`-http-port=${agent.http}`, '-dns-port=0'],
      /^==> cannot listen for HTTP on 127\.0\.0\.1:\d+: .*EADDRINUSE/,
      /-http-port/,
    ],
    [
      ['-http-port=0', `-dns-port=${agent.dns}`],
      /^==> DNS cannot listen on 127\.0\.0\.1 port \d+: .*EADDRINUSE/,
      /-dns-port/,
    ],
    [
      ['-http-port=0', '-dns-port=-1', '-client=192.0.2.77'],
      /^==> cannot listen for HTTP on 192\.0\.2\.77:0: .*EADDRNOTAVAIL/,
      /192\.0\.2\.77 is not one of this machine's addresses .*addresses\.http or client_addr \(-client\)/,
    ],
    [
      ['-http-port=0', '-dns-port=0', '-client=192.0.2.77'],
      /^==> DNS cannot listen on 192\.0\.2\.77 port 0: .*EADDRNOTAVAIL/,
      /addresses\.dns or client_addr \(-client\)/,
    ],
    [
      ['-bind=192.0.2.77'],
      /^==> cannot listen for agents \(the cluster port\) on 192\.0\.2\.77:8301: .*EADDRNOTAVAIL/,
      /192\.0\.2\.77 is not one of this machine's addresses .*bind_addr \(-bind\) or serf_lan/,
    ],
    [
      ['-serf-wan-bind=192.0.2.77', '-serf-lan-port=0'],
      /^==> cannot listen for other datacenters \(the WAN port\) on 192\.0\.2\.77:8302: .*EADDRNOTAVAIL/,
      /bind_addr \(-bind\) or serf_wan/,
    ],
  ] as const) {
    const { code, err } = await muster([
      'agent',
      '-dev',
      ...(flags.some(flag => flag.startsWith('-bind')) ? [] : ['-bind=127.0.0.1']),
      ...flags,
    ])
    t.equal(code, 1)
    t.match(err, message)
    t.match(err, hint)
    t.notMatch(err, /^ +at /m)
  }
})

void t.test("startup fails if the bind address is not local, or if a server's cluster port is in use", async t => {
  const folder = temporaryDirectory(t)
  const away = await muster([
    'agent',
    '-bind=192.0.2.77',
    '-insecure',
    '-http-port=0',
    '-dns-port=0',
    `-data-dir=${path.join(folder, 'a')}`,
  ])
  t.equal(away.code, 1)
  t.match(away.err, /EADDRNOTAVAIL[^\n]*\n {4}192\.0\.2\.77 is not one of this machine's addresses/)
  const holder = net.createServer().listen(0, '127.0.0.1')
  await once(holder, 'listening')
  t.teardown(() => {
    holder.close()
  })
  const { port } = holder.address() as net.AddressInfo
  const taken = await muster([
    'agent',
    '-server',
    ...quick,
    `-serf-lan-port=${port}`,
    `-data-dir=${path.join(folder, 'b')}`,
  ])
  t.equal(taken.code, 1)
  t.match(
    taken.err,
    new RegExp(
      `127\\.0\\.0\\.1:${port}: [^\\n]*EADDRINUSE[^\\n]*\\n {4}another program has the port[^\\n]*ports\\.serf_lan \\(-serf-lan-port\\)`,
    ),
  )
})

void t.test('a server that is configured for a cluster fails to start if etcd is not installed', async t => {
  const none = path.join(temporaryDirectory(t), 'no-etcd-here')
  for (const flags of [['-bootstrap-expect=3'], ['-retry-join=127.0.0.9']]) {
    const { code, err } = await muster([
      'agent',
      '-server',
      ...quick,
      ...flags,
      '-serf-lan-port=0',
      '-serf-wan-port=0',
      '-hcl',
      `store { etcd { program = "${none}" } }`,
      `-data-dir=${path.join(temporaryDirectory(t), 'data')}`,
    ])
    t.equal(code, 1)
    t.match(
      err,
      `==> there is no etcd: the program "${none}" is not found\n    install it with "apt-get install etcd-server", or name the program with store.etcd.program`,
    )
  }
})

void t.test('an agent continues to run when its stdout and stderr pipes are closed', async t => {
  const agent = await startAgent(t, { dev: true })
  agent.child.stdout?.destroy()
  agent.child.stderr?.destroy()
  for (let i = 0; i < 20; i++) t.equal((await agent.api('/v1/agent/reload', { method: 'PUT' })).status, 200)
  t.equal(agent.child.exitCode, null)
})
