import t from 'tap'
import { localCredentialHeader } from '../../../src/model/acl/local-credential.js'
import { localCredential } from '../support/acl.js'
import { startWorld } from './world.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { sendAsAgent } from '../../support/send-as-agent.js'

const withCredential = (secret = localCredential.secret, more = {}) => ({
  headers: { [localCredentialHeader]: secret, ...more },
})

void t.test(
  "the local credential counts only if it is right, without a token, and on the agent's endpoints",
  async t => {
    const { get, put, holder } = await startWorld(t)
    t.equal((await get('/v1/agent/self', withCredential())).status, 200)
    for (const wrong of ['', 'b'.repeat(64)]) t.equal((await get('/v1/agent/self', withCredential(wrong))).status, 403)
    const token = { 'X-Consul-Token': await holder('') }
    t.equal((await get('/v1/agent/self', withCredential(undefined, token))).status, 403)
    const registration = { Node: 'box', SkipNodeUpdate: true, Service: { Service: 'web' } }
    t.equal((await put('/v1/catalog/register', registration, withCredential())).status, 403)
    t.equal((await put('/v1/agent/leave', undefined, withCredential())).status, 403)
  },
)

void t.test('requests with and without the local credential do not share a cached response', async t => {
  const { get } = await startWorld(t)
  const names = async (options = {}) => Object.keys((await get('/v1/agent/services', options)).json() as object)
  for (let round = 0; round < 3; round++) t.strictSame([await names(), await names(withCredential())], [[], ['api-1']])
})

void t.test('the local credential does not count on a cluster port', async t => {
  const { server, put } = await startWorld(t)
  const rpc = testRpcServer()
  rpc.serveApi(server.serve)
  await rpc.start()
  t.teardown(() => rpc.close())
  const path = '/v1/agent/service/deregister/api-1'
  t.match(await sendAsAgent(`127.0.0.1:${rpc.ports.lan}`, 'PUT', path, withCredential()), {
    status: 403,
    body: /^Permission denied/,
  })
  t.equal((await put(path, undefined, withCredential())).status, 200)
})
