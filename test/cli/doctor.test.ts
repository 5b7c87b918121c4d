import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { muster } from '../support/muster.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

interface Finding {
  readonly Topic: string
  readonly State: string
  readonly Found: string
  readonly Remedy: string
}

t.test('muster doctor exits with 0 for a healthy agent, and warns that DNS forwarding is not set up', async t => {
  const first = await startAgent(t)
  await first.stop()
  // The restart configures the DNS port explicitly, so the agent reports it.
  const agent = await first.restart()
  const conf = path.join(agent.directory, 'conf')
  fs.writeFileSync(path.join(conf, 'agent.json'), JSON.stringify({ data_dir: agent.dataDir, domain: 'consul' }))
  const { code, out, err } = await commandLine(['doctor', '-format=json', conf], { port: agent.http })
  t.equal(code, 0, out + err)
  const findings = JSON.parse(out) as readonly Finding[]
  const of = (topic: string): readonly Finding[] => findings.filter(({ Topic }) => Topic === topic)
  t.match(of('agent'), [{ State: 'good', Found: /ready/ }])
  t.matchStrict(of('configuration'), [{ State: 'good', Remedy: '' }])
  t.match(of('names'), [
    { State: 'warning', Found: /cannot resolve consul\.service\.consul/, Remedy: /docs\/finding-services\.md/ },
  ])
  t.match(of('disk'), [{ Found: /GB are free/ }])
  t.ok(of('files').length > 0)
  t.strictSame(of('ports'), [], "the agent's own ports are not conflicts")
})

t.test('muster doctor warns about an agent with a low open file limit', async t => {
  const agent = await startAgent(t, { dev: true })
  t.equal((await run('prlimit', ['--nofile=500:500', `--pid=${agent.child.pid}`])).code, 0)
  const { out } = await commandLine(['doctor'], { port: agent.http })
  t.match(
    out,
    new RegExp(`^warning  files: .* ${agent.child.pid} may open 500 files and has \\d+ open\n +raise LimitNOFILE`, 'm'),
  )
})

t.test('muster doctor lists each problem that prevents an agent from starting, with a remedy', async t => {
  const taken = net.createServer().listen(0, '127.0.0.1')
  await new Promise(resolve => taken.once('listening', resolve))
  t.teardown(() => taken.close())
  const { port } = taken.address() as net.AddressInfo
  const conf = temporaryDirectory(t, {
    'agent.json': JSON.stringify({
      server: true,
      bootstrap_expect: 3,
      bind_addr: '127.0.0.1',
      data_dir: temporaryDirectory(t),
      ports: { http: port, dns: -1, serf_lan: 0, serf_wan: -1, server: 0 },
      store: { etcd: { program: '/nowhere/etcd' } },
      cert_file: '/nowhere/cert.pem',
      key_file: '/nowhere/key.pem',
    }),
    'web.json': '{ "service": { "nmae": "web" } }',
  })
  const { code, out } = await muster(['doctor', '-http-addr=127.0.0.1:1', conf])
  t.equal(code, 1)
  for (const line of [
    /^bad {6}configuration: 1 error and 2 warnings in 2 files .*\n +"muster validate /m,
    /^bad {6}agent: .*\n +"systemctl start muster"/m,
    new RegExp(`^bad {6}ports: .*EADDRINUSE.*${port}\\n +another program has the port.* set ports.http`, 'm'),
    /^bad {6}etcd: there is no etcd.*\n +install it with/m,
    /^bad {6}certificates: .*\/nowhere\/cert\.pem/m,
  ])
    t.match(out, line)
})

async function findingsOf(port: number, ...args: readonly string[]): Promise<(topic: string) => readonly string[]> {
  const findings = JSON.parse(
    (await commandLine(['doctor', '-format=json', ...args], { port })).out,
  ) as readonly Finding[]
  return topic => findings.filter(({ Topic }) => Topic === topic).map(({ State, Found }) => `${State}: ${Found}`)
}

t.test('muster doctor learns the directories of an agent that was started elsewhere with relative paths', async t => {
  // Without the agent's flags, the script check is an error.
  const conf = { 'web.json': { service: { name: 'web', check: { args: ['true'], interval: '1h' } } } }
  const flags = ['-data-dir=state', '-enable-local-script-checks', '-auto-reload-config=false']
  const agent = await startAgent(t, { conf, flags, shortPaths: true })
  for (const args of [[], [agent.conf]]) {
    const of = await findingsOf(agent.http, ...args)
    t.strictSame(of('configuration'), [`good: 1 file in ${agent.conf}`])
    t.match(of('disk'), [`are free for ${path.join(agent.directory, 'state')}`])
  }

  for (const line of ['tls ca create', 'tls cert create -server'])
    await commandLine(line.split(' '), { cwd: agent.directory })
  const pair = { cert_file: 'dc1-server-consul-0.pem', key_file: 'dc1-server-consul-0-key.pem' }
  writeConf(path.join(agent.conf, 'tls.json'), pair)
  t.match((await findingsOf(agent.http))('certificates'), [`good: ${path.join(agent.directory, pair.cert_file)}`])

  writeConf(path.join(agent.conf, 'tls.json'), '{')
  t.match((await findingsOf(agent.http))('configuration'), [/^bad: 1 error .* in 2 files/])

  const other = temporaryDirectory(t, { 'agent.json': '{}' })
  t.strictSame((await findingsOf(agent.http, other))('configuration'), [`good: 1 file in ${other}`])
})

const reporting = (directory: string) => ({
  'GET /v1/agent/ready': {},
  'GET /v1/agent/self': {
    body: { Config: { WorkingDirectory: directory, ConfigPaths: ['.'] }, DebugConfig: { DataDir: '', DNSAddrs: [] } },
  },
})

t.test("muster doctor ignores an agent's directories if this machine lacks them, as for a container", async t => {
  const { port } = await startApiStub(t, reporting('/only/in/the/container'))
  t.notMatch((await findingsOf(port))('configuration').join(), 'container')
})

t.test('muster doctor does not run an etcd program from files that only the agent has named', async t => {
  const directory = temporaryDirectory(t)
  const program = path.join(directory, '.etcd')
  const mark = path.join(directory, '.has-run')
  fs.writeFileSync(program, `#!/bin/sh\ntouch ${mark}\n`, { mode: 0o755 })
  const server = { server: true, bootstrap_expect: 3, bind_addr: '127.0.0.1', store: { etcd: { program } } }
  writeConf(path.join(directory, 'agent.json'), server)
  const { port } = await startApiStub(t, reporting(directory))
  t.match((await findingsOf(port))('configuration'), [`1 file in ${directory}`])
  t.notOk(fs.existsSync(mark))
  await findingsOf(port, directory)
  t.ok(fs.existsSync(mark), 'it runs if the user names the directory')
})
