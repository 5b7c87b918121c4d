// client.fetch with a real agent, and with instances and agents that fail.
// @requires openssl
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import type { Client } from '../../client/src/index.js'
import { startAgent, withoutNodeOptions, writeConf } from '../support/agent-process.js'
import { builtProgram } from '../support/built-program.js'
import { testCertificate } from '../support/certificate.js'
import { listening } from '../support/listening.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { recordingClient } from './recording-client.js'

async function startInstance(t: Test) {
  const child = spawn(...withoutNodeOptions(process.execPath, [builtProgram('test/client/instance-program')]))
  t.teardown(() => child.kill('SIGKILL'))
  const port = Number(String(await once(child.stdout, 'data')))
  return { child, port, service: { name: 'web', id: `web-${port}`, port, check: { tcp: true, interval: '10s' } } }
}

/** Sends 16 requests at a time until the test ends. */
function startLoad(t: Test, client: Client) {
  const load = { isRunning: true, responses: [] as string[], errors: [] as string[] }
  const send = async (): Promise<void> => {
    while (load.isRunning && load.errors.length === 0) {
      try {
        load.responses.push(await (await client.fetch('http://web/')).text())
      } catch (error) {
        load.errors.push(String(error))
      }
    }
  }
  const finished = Promise.all(Array.from({ length: 16 }, send))
  t.teardown(async () => {
    load.isRunning = false
    await finished
  })
  const untilServedBy = (...instances: readonly { port: number }[]) => {
    load.responses.length = 0
    const isServed = () =>
      load.responses.length > 200 && instances.every(({ port }) => load.responses.includes(String(port)))
    return until('requests are served', () => load.errors.length > 0 || isServed())
  }
  return { errors: load.errors, untilServedBy }
}

t.test('no request is lost when an instance is killed, or while the agent restarts', async t => {
  const [a, b, c, added] = await Promise.all([startInstance(t), startInstance(t), startInstance(t), startInstance(t)])
  let agent = await startAgent(t, { conf: { 'web.json': { services: [a.service, b.service, c.service] } } })
  const { client } = recordingClient(agent.http)
  await until('all instances pass', async () => (await client.lookup('web')).length === 3)
  const load = startLoad(t, client)
  await load.untilServedBy(a, b, c)
  a.child.kill('SIGKILL')
  await once(a.child, 'exit')
  await load.untilServedBy(b, c)
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await agent.stop(signal)
    await load.untilServedBy(b, c)
    agent = await agent.restart()
  }
  writeConf(path.join(agent.conf, 'added.json'), { service: added.service })
  await load.untilServedBy(added)
  t.strictSame(load.errors, [])
})

t.test("HTTPS verifies the service's name or the given one", async t => {
  const certificates = await Promise.all([testCertificate('other.example'), testCertificate('web')])
  const services = []
  for (const [priority, certificate] of certificates.entries()) {
    const server = https.createServer(certificate, (_request, response) => response.end(`instance ${priority}`))
    services.push({ name: 'web', id: `web-${priority}`, priority, port: await listening(t, server) })
  }
  const agent = await startAgent(t, { conf: { 'web.json': { services } } })
  await until('both are listed', async () => (await recordingClient(agent.http).client.lookup('web')).length === 2)
  const directory = temporaryDirectory(t, { 'ca.pem': certificates.map(({ cert }) => cert).join('') })
  const urls = ['https://web/#other.example', 'https://web/', 'https://web/#wrong.example']
  const { code, out } = await run(
    ...withoutNodeOptions(process.execPath, [builtProgram('test/client/fetch-program'), ...urls]),
    {
      env: { CONSUL_HTTP_ADDR: `127.0.0.1:${agent.http}`, NODE_EXTRA_CA_CERTS: path.join(directory, 'ca.pem') },
    },
  )
  t.match(
    out,
    /^instance 0\ninstance 1\nServiceError: .*\(2 tried\).*Host: wrong.example. is not in the cert's altnames/,
  )
  t.equal(code, 0)
})

t.test('the process exits while a watch waits for a change, and while it waits to retry', async t => {
  for (const isAgentFailing of [false, true]) {
    let watches = 0
    const agent = http.createServer(({ url = '' }, response) => {
      const isWatch = url.includes('index=')
      if (isWatch) watches++
      if (isWatch && isAgentFailing) response.writeHead(500).end()
      else if (!url.includes('index=1')) response.writeHead(200, { 'x-consul-index': 1 }).end('[]')
    })
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${await listening(t, agent)}` }
    const args = [builtProgram('test/client/fetch-program'), 'http://web/']
    const child = spawn(...withoutNodeOptions(process.execPath, args), { env })
    t.teardown(() => child.kill('SIGKILL'))
    const output = text(child.stdout)
    await until('the service is watched', () => watches >= 2)
    child.stdin.end()
    t.strictSame(await once(child, 'exit'), [0, null])
    t.notMatch(await output, 'no response within', 'the process did not wait for the timeout of the watch')
  }
})
