import fs from 'node:fs'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { newCluster } from '../support/cluster.js'
import { muster, musterProcess } from '../support/muster.js'
import { until } from '../support/until.js'
import { ec2Page, startCloudMock } from './cloud-mock.js'
import { scriptEntry } from './lookups.js'

const leak = /Zq9/

void t.test(
  'a client agent reports a failing auto-join lookup, joins once it succeeds, and never shows its credentials',
  async t => {
    const mock = await startCloudMock(t)
    const cluster = newCluster(t)
    mock.api = () => [403, '<Message>Zq9Zq9A may not describe instances</Message>']
    const keys = (letter: string): string => `access_key_id=Zq9Zq9${letter} secret_access_key="Zq9 Zq9${letter}"`
    const entry = `provider=aws tag_key=a tag_value=b region=r endpoint=${mock.url}`
    const config = (letter: string): object => ({ retry_join: [`${entry} ${keys(letter)}`], retry_interval: '200ms' })
    const server = await cluster.add({ name: 's1', role: 'server', expect: 1 })
    const client = await cluster.add({ name: 'c1', role: 'client', env: mock.env, conf: { 'a.json': config('A') } })
    client.flags = ['-log-level=trace']
    await Promise.all([server.start(), client.start()])
    const text = async (target: string): Promise<string> => (await client.api(target)).text()
    const problems = await until('the problem names the lookup', async () => {
      const found = await text('/v1/agent/problems')
      return found.includes('provider=aws') && found
    })
    t.match(problems, /"no-servers".*status 403: <hidden> may not describe instances/)
    await until('the lookup is logged', () => /auto-join lookup failed.*status 403/.test(client.output))

    mock.api = () => [200, ec2Page([client.address, '127.0.0.2', server.address])]
    await cluster.waitForMembers({ s1: 'alive', c1: 'alive' })

    client.write('a.json', config('B'))
    const archive = path.join(client.dataDir, '..', 'debug')
    const commands = [['plan'], ['reload'], ['doctor'], ['join', `${entry} ${keys('C')}`]]
    const outcomes = await Promise.all(commands.map(args => muster(args, { env: { MUSTER_HTTP_ADDR: client.url } })))
    await client.cli('debug', '-capture=agent', '-capture=host', `-output=${archive}`)
    const file = encodeURIComponent(path.join(client.conf, 'a.json'))
    const routes = ['self', 'config', 'config/settings']
    const [self = '', ...pages] = await Promise.all(routes.map(route => text(`/v1/agent/${route}`)))
    const bundle = gunzipSync(fs.readFileSync(`${archive}.tar.gz`)).toString()
    for (const shown of [self, ...pages, bundle])
      t.match(shown, `${entry} access_key_id=hidden secret_access_key=hidden`)
    t.match(outcomes[1]?.out, /retry_join/)
    const others = [problems, await text(`/v1/agent/config/file?path=${file}`), await text('/v1/agent/problems')]
    const role = fs.readFileSync(path.join(client.dataDir, 'role.json'), 'utf8')
    for (const shown of [self, ...pages, bundle, ...others, role, JSON.stringify(outcomes), client.output])
      t.notMatch(shown, leak)
  },
)

void t.test('the validate, check-config, plan, reload and join commands run no auto-join lookup', async t => {
  const mock = await startCloudMock(t)
  const cluster = newCluster(t)
  const script = scriptEntry(t, 'echo 127.0.0.1')
  const agent = await (await cluster.add({ name: 's1', role: 'server', expect: 1, env: mock.env })).start()
  const entries = [script.entry, 'provider=gce tag_value=a', `provider=aws tag_key=a tag_value=b endpoint=${mock.url}`]
  agent.write('a.json', { server: true, retry_join_wan: entries })
  const env = { ...mock.env, MUSTER_HTTP_ADDR: agent.url }
  for (const command of ['validate', 'check-config'])
    t.matchStrict(await musterProcess([command, agent.conf], { env }), { code: 0 }, command)
  for (const command of ['plan', 'reload'])
    t.match(await muster([command], { env }), { out: /retry_join_wan/ }, command)
  for (const entry of entries)
    for (const flags of [[], ['-wan']])
      t.matchStrict(await muster(['join', ...flags, entry], { env }), { code: 1, err: /only retry_join/ }, entry)
  t.strictSame([script.runs(), mock.requests], [0, []])
})
