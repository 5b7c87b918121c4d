import t from 'tap'
import { startWorld } from './world.js'

void t.test('an alias check of an unknown service (or node) needs read access to all services (nodes)', async t => {
  const { put, holder } = await startWorld(t)
  const register = async (rules: string, mirrored: object): Promise<number> => {
    const headers = { 'X-Consul-Token': await holder(`service "api" { policy = "write" } ${rules}`) }
    return (await put('/v1/agent/check/register', { Name: 'new', ServiceID: 'api-1', ...mirrored }, { headers })).status
  }
  const canReadServices = 'service_prefix "" { policy = "read" }'
  const canReadNodes = 'node_prefix "" { policy = "read" }'
  t.equal(await register('', { AliasService: 'later' }), 403)
  // AliasService is an ID, so a rule for that service name does not cover it.
  t.equal(await register('service "later" { policy = "read" }', { AliasService: 'later' }), 403)
  t.equal(await register(canReadServices, { AliasService: 'later' }), 200)
  t.equal(await register(canReadServices, { AliasNode: 'later', AliasService: 'x' }), 403)
  t.equal(await register(canReadNodes, { AliasNode: 'later' }), 200)
})
