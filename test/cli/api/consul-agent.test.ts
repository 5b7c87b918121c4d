import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { musterProcess as muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** The responses of a Consul 1.10 agent. Any other request gets 404 with an empty body. */
const consul: Readonly<Record<string, StubResponse>> = {
  'GET /v1/agent/self': {
    body: { Config: { Datacenter: 'dc1', NodeName: 'n1', Version: '1.10.0' }, DebugConfig: { EnableDebug: false } },
  },
  'GET /v1/agent/services': {
    body: {
      web: {
        ID: 'web',
        Service: 'web',
        Tags: [],
        Meta: {},
        Port: 80,
        Address: '',
        Weights: { Passing: 1, Warning: 1 },
      },
    },
  },
  'GET /v1/agent/checks': { body: {} },
  'GET /v1/health/state/any': {
    body: [
      {
        Node: 'n1',
        CheckID: 'serfHealth',
        Name: 'Serf Health Status',
        Status: 'passing',
        Output: 'alive',
        ServiceID: '',
      },
    ],
  },
}
const withLeader = (leader: string): Readonly<Record<string, StubResponse>> => ({
  ...consul,
  'GET /v1/status/leader': { body: JSON.stringify(leader) },
})

t.test('against a Consul agent, muster ready, services, checks and debug succeed, but plan is unsupported', async t => {
  const stub = await startApiStub(t, withLeader('127.0.0.1:8300'))
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${stub.port}` }
  t.matchStrict(await muster(['plan'], { env }), {
    code: 1,
    out: '',
    err: /^Error: the agent is Consul 1\.10\.0, which has no reload plan\n.*-http-addr/,
  })
  t.matchStrict(await muster(['ready'], { env }), { code: 0, out: 'The agent is ready.\n', err: '' })
  t.match(await muster(['services', 'list'], { env }), { code: 0, out: /^web +web +:80 +passing +- +-$/m })
  t.match(await muster(['checks'], { env }), { code: 0, out: /Serf Health Status +passing +- +alive/ })
  const output = path.join(temporaryDirectory(t), 'bundle')
  t.match(await muster(['debug', '-archive=false', '-capture=agent', `-output=${output}`], { env }), {
    code: 0,
    out: /Agent Version: '1\.10\.0'/,
  })
  t.match(JSON.parse(fs.readFileSync(path.join(output, 'index.json'), 'utf8')), { AgentVersion: '1.10.0' })
})

t.test('muster ready reports a Consul agent without a leader as started but not ready', async t => {
  const stub = await startApiStub(t, withLeader(''))
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${stub.port}` }
  t.matchStrict(await muster(['ready'], { env }), {
    code: 1,
    out: '',
    err: 'The agent is not ready: it is a Consul agent without a known leader\n',
  })
  t.match(await muster(['ready', '-level=started'], { env }), { code: 0, out: 'The agent has started.\n' })
})

t.test('the CLI does not treat an HTTP server that returns 404 for everything as a Consul agent', async t => {
  const stub = await startApiStub(t, {})
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${stub.port}` }
  t.match(await muster(['plan'], { env }), { code: 1, err: /^Error: Unexpected response code: 404/ })
  t.match(await muster(['ready'], { env }), { code: 1, err: 'The agent is not ready: it responded with status 404\n' })
})
