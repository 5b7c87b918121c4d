import t from 'tap'
import { readEncryptionKey } from '../../src/lib/tls/encryption-key.js'
import { formatJoinString, newJoinSecret } from '../../src/model/acl/join-string.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { testKeys } from '../support/identity.js'

const ca = readEncryptionKey(testKeys.one).servers.publicKey
const token = formatJoinString({ server: false, ca, secret: newJoinSecret(), addresses: [] })

void t.test('join enrolls a clone that first relies on its copied enrollment, and then restarts', async t => {
  const responses = [{ body: { Restarts: false } }, { hangsUp: true }, { body: { Restarts: true } }]
  const { port } = await startApiStub(t, {
    'PUT /v1/agent/enroll': () => responses.shift() ?? { status: 500 },
    'GET /v1/agent/ready': () => ({
      status: responses.length === 0 ? 200 : 503,
      body: { Ready: responses.length === 0 },
    }),
  })
  t.match(await commandLine(['join', `-http-addr=127.0.0.1:${port}`, token]), { code: 0, out: 'Joined the cluster' })
})

void t.test('join reports why it is still waiting for the agent', async t => {
  const { port } = await startApiStub(t, {
    'PUT /v1/agent/enroll': { body: { Restarts: true } },
    'GET /v1/agent/ready': { status: 503, body: { Reason: 'it has the wrong etcd' } },
  })
  t.match(await commandLine(['join', `-http-addr=127.0.0.1:${port}`, '-wait=12s', token]), {
    code: 1,
    err: /^Waiting for the agent: it has the wrong etcd\nError: /,
  })
})
