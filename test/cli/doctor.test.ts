import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import { muster } from '../support/muster.js'
import { run } from '../support/run.js'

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
  const conf = t.testdir({
    'agent.json': JSON.stringify({
      server: true,
      bootstrap_expect: 3,
      bind_addr: '127.0.0.1',
      data_dir: t.testdirName,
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
