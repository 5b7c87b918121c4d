import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { startCommand } from '../../support/running-command.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const secret = '0d7b4d0a-6f0e-4f9b-9f0a-6d1f5a3c2b10'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: secret, default: secret } }
const contents = '{{range service "primary.db"}}{{.ID}}{{end}} {{range services}}{{.Name}},{{end}} {{key "round"}}'

t.test('a restart of a client agent does not drop entries from rendered template files', async t => {
  const directory = temporaryDirectory(t)
  const cluster = await startCluster(t, { servers: 1, clients: 1, conf: { 'acl.json': { acl } } })
  const server = cluster.servers[0]
  const client = cluster.clients[0]
  if (server === undefined || client === undefined) throw new Error('no agents')
  const file = (name: string): string => path.join(directory, name)
  const command = (name: string): string => `echo "$(cat ${file(name)})" >> ${file(name)}.seen`
  const template = (name: string) => ({ contents, destination: file(name), command: command(name) })
  const seen = (name: string): string[] =>
    fs
      .readFileSync(`${file(name)}.seen`, 'utf8')
      .trimEnd()
      .split('\n')
  const names = ['inside', 'beside', 'elsewhere']
  let round = 0
  const nextRound = async (): Promise<void> => {
    await server.put('/v1/kv/round', String(++round))
    for (const name of names) await until(name, () => seen(name).at(-1) === `db consul,db, ${round}`)
  }

  await client.stop()
  client.write('db.json', {
    enable_local_script_checks: true,
    service: { name: 'db', tags_from_checks: { primary: { args: ['sleep', '7'], interval: '10s' } } },
    templates: [template('inside')],
  })
  await client.start()
  server.write('template.json', { templates: [template('elsewhere')] })
  fs.writeFileSync(file('config.json'), JSON.stringify({ template: [template('beside')] }))
  startCommand(t, { address: client.address, http: 8500 }, 'template', '-config', file('config.json'))
  await nextRound()

  for (const signal of ['SIGUSR2', 'SIGTERM', 'SIGKILL'] as const) {
    for (const name of names) fs.writeFileSync(`${file(name)}.seen`, '')
    await client.stop(signal)
    if (signal === 'SIGKILL') await cluster.waitForMembers({ s1: 'alive', c1: 'failed' }, [server])
    await client.start()
    await nextRound()
    // Other machines must notice an agent that has left or failed.
    for (const name of signal === 'SIGUSR2' ? names : ['inside', 'beside'])
      t.strictSame(
        seen(name).filter(line => !line.startsWith('db consul,db, ')),
        [],
        `${signal}: ${name}`,
      )
  }
})
