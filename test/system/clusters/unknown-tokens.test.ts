import path from 'node:path'
import t from 'tap'
import { until } from '../../support/until.js'
import { asOperator, quick, read, secured, startFirstServer } from './enrolling-cluster.js'

interface ApiToken {
  readonly AccessorID: string
  readonly SecretID: string
}

void t.test('deleted tokens are problems, and fail only the deployment that has introduced one', async t => {
  const { cluster, server } = await startFirstServer(t)
  const createToken = async (grant: string): Promise<ApiToken> =>
    JSON.parse((await asOperator(server, 'acl token create', '-format=json', grant)).out) as ApiToken
  const agent = await createToken('-node-identity=c1:dc1')
  const doomed = await createToken('-policy-name=global-management')
  const settings = (dns: string) => ({
    ...quick,
    encrypt: secured.encrypt,
    retry_join: [server.address],
    acl: { enabled: true, default_policy: 'deny', tokens: { agent: agent.SecretID, dns } },
  })
  const client = await cluster.add({
    name: 'c1',
    role: 'client',
    conf: { 'agent.json': settings(doomed.SecretID), 'REVISION': 'r1' },
  })
  const definitions = (token: string) => ({
    services: [
      { name: 'idle', token },
      { name: 'web', token, check: { ttl: '1h', status: 'passing' } },
    ],
    watches: [{ type: 'key', key: 'a', args: ['true'], token }],
    templates: [{ contents: '{{ keyOrDefault "a" "" }}', destination: path.join(client.conf, '..', 'out'), token }],
  })
  client.write('definitions.json', definitions(doomed.SecretID))
  await client.start()
  const gate = (revision: string, wait = '1m') =>
    asOperator(server, 'status', '-node=c1', `-revision=${revision}`, `-wait=${wait}`, '-ignore-earlier-failures')
  const problems = () => read<{ Code: string; Subject: string }[]>(client, '/v1/agent/problems')
  const codes = async () =>
    (await problems())
      .map(({ Code }) => Code)
      .sort()
      .join()
  t.match(await gate('r1'), { code: 0 })

  await asOperator(server, 'acl token delete', `-id=${doomed.AccessorID}`)
  const expected = 'acl-token-unknown,acl-token-unknown,acl-token-unknown,acl-token-unknown,template-failed'
  await until('each use is reported once', async () => (await codes()) === expected)
  t.notMatch(JSON.stringify(await problems()) + client.output, doomed.SecretID)
  await until('the status names the setting', async () => {
    const { code, out } = await asOperator(server, 'status')
    return code === 2 && out.includes('the servers do not know the token of acl.tokens.dns')
  })
  client.write('REVISION', 'r2')
  t.match(await gate('r2'), { code: 0, out: /Unverified.*acl\.tokens\.dns/s })

  const { SecretID: valid } = await createToken('-policy-name=global-management')
  client.write('agent.json', settings(valid))
  client.write('definitions.json', definitions(valid))
  await until('the problems have ended', async () => (await codes()) === '')

  client.write('REVISION', '')
  client.write('agent.json', settings(doomed.SecretID))
  client.write('REVISION', 'r3')
  await until('the deployment is blamed', async () => {
    const { code, out } = await gate('r3', '1s')
    return code === 2 && /run r3.*Problems.*acl\.tokens\.dns/s.test(out)
  })
})
