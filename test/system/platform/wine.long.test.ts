// @requires own-network etcd
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { packageFile } from '../packaging/packages.js'
import { newCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'
import { Machine } from './machine.js'
import { smokeTests } from './smoke.js'
import { startWine } from './wine.js'

const system = startWine(t, packageFile('-windows-x64.zip'))

await t.test("the zip's launcher passes on arguments and the exit code", async t => {
  const machine = new Machine(t, system)
  const launcher = machine.path(path.resolve(system.program, '../../../../bin/muster.cmd'))
  machine.write('my conf/web3.json', { service: { name: 'web', prot: 80 } })
  const { exited, output } = machine.startProgram(['cmd', '/c', 'call', launcher, 'validate', 'my conf'])
  t.equal(await exited, 1)
  t.match(output(), /my conf\\web3\.json:1:.*"prot"/)
})

await smokeTests(t, system)

await t.test(
  'a client agent joins an encrypted Linux cluster, and retains its registrations across a restart',
  async t => {
    const cluster = newCluster(t)
    const conf = { encrypt: testKeys.one }
    const server = await (
      await cluster.add({ name: 's1', role: 'server', expect: 1, conf: { 'a.json': conf } })
    ).start()
    const machine = new Machine(t, system)
    machine.write('conf/agent.json', { ...conf, retry_join: [server.address], performance: { leave_drain_time: '0s' } })
    machine.write('conf/web3.json', { service: { name: 'web', port: 8080 } })
    let agent = await machine.startAgent()
    await agent.api('/v1/agent/service/register', { method: 'PUT', body: '{"Name":"api","Port":81}' })
    const isServed = async (service: string): Promise<boolean> =>
      (await server.dig(`${service}.service.consul`)).answer.length === 1
    await until('the server has both services', async () => (await isServed('web')) && isServed('api'))
    t.match(await agent.cli('info'), { code: 0, out: /os = windows/ })
    await cluster.waitForMembers({ s1: 'alive', laptop: 'alive' })

    t.match(await agent.cli('stop', '-restart'), { code: 0 })
    t.equal(await agent.exited, 1)
    t.ok(await isServed('api'), 'the services stay while the agent is down')
    agent = await machine.startAgent()
    t.strictSame(await until('api is in DNS', () => agent.ports('api')), [81])

    await agent.api('/v1/agent/service/register', { method: 'PUT', body: '{"Name":"db","Port":82}' })
    agent.child.kill('SIGKILL')
    await agent.exited
    agent = await machine.startAgent()
    t.match(await (await agent.api('/v1/agent/services')).json(), { api: { Port: 81 }, db: { Port: 82 } })
    await until('the server has the service', () => isServed('db'))

    // Wine delivers this as Ctrl-C.
    agent.child.kill('SIGINT')
    t.equal(await agent.exited, 0)
    t.match(agent.output(), /leaving and stopping/)
    t.notOk(await isServed('web'), 'it has left')
  },
)

await t.test('what Windows cannot do is reported, and doctor gives its advice', async t => {
  const machine = new Machine(t, system)
  const silent = createSocket('udp4')
  await once(silent.bind(0, '127.0.0.1'), 'listening')
  t.teardown(() => silent.close())
  const source = machine.write('in.ctmpl', 'text')
  machine.write('conf/all.json', {
    server: true,
    bootstrap: true,
    check: { id: 'udp', name: 'udp', udp: `127.0.0.1:${silent.address().port}`, interval: '1s', timeout: '500ms' },
    template: { source, destination: machine.path('owned.txt'), user: '1000' },
  })
  const agent = await machine.startAgent(['-serf-lan-port=18301', '-dns-port=18600'])
  t.equal(await agent.status('udp', /closed port cannot be detected on Windows/), 'warning')
  t.match((await agent.cli('template', 'status')).out, /"user" or "group" of a template is not supported on Windows/)
  t.notOk(fs.existsSync(machine.localPath('owned.txt')))
  t.match((await agent.cli('doctor', 'conf')).out, /Add-DnsClientNrptRule/)

  const flags = ['-retry-join=127.0.0.1:18301']
  const linux = await (await newCluster(t).add({ name: 's2', role: 'server', flags })).start()
  await until('the second server is rejected', () => linux.output.includes('cluster is not supported on Windows'))

  await agent.cli('stop')
  t.match((await agent.cli('doctor', 'conf')).out, /Start-Service muster/)
  t.match(await machine.run(['template', '-exec', 'app', '-exec-reload-signal', 'SIGHUP']), {
    code: 1,
    out: /-exec-reload-signal is not supported on Windows/,
  })
  machine.write('conf/all.json', { addresses: { http: 'unix:///muster.sock' } })
  t.match(await machine.run(machine.agentArgs()), { code: 1, out: /unix:.* is not supported on Windows/ })
})

await t.test('a template waits for a program that has its destination open', async t => {
  const machine = new Machine(t, system)
  const agent = await machine.startAgent()
  machine.write('out.txt', 'old')
  // The check starts a reader that outlives it, and returns once that has opened the destination.
  const reader = `require('fs').openSync('out.txt', 'r'); console.log('open'); setTimeout(() => {}, 1000)`
  const check = machine.script(
    'hold',
    `require('child_process').spawn(process.execPath, ['-e', ${JSON.stringify(reader)}], { detached: true })
       .stdout.on('data', () => process.exit(0))`,
  )
  machine.write('template.json', { template: { contents: 'new', destination: 'out.txt', check } })
  t.match(await agent.cli('template', '-once', '-config', 'template.json'), { code: 0 })
  t.equal(machine.read('out.txt'), 'new')
})
