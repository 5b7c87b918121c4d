import fs from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { listening } from '../../support/listening.js'
import { muster } from '../../support/muster.js'
import { blocksOf } from '../../support/shell-document.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const flag = '-config-expand-env'

t.test('-config-expand-env expands variables and secret files, and never shows or persists the secrets', async t => {
  const secret = path.join(temporaryDirectory(t), 'secret')
  const reference = `\${file:${secret}}`
  fs.writeFileSync(secret, 'sesame-one\n')
  let accepted = 'Bearer sesame-one'
  const server = createServer(({ headers: { authorization } }, response) => {
    response.writeHead(authorization === accepted ? 200 : 401).end(`you sent ${authorization}`)
  })
  const port = await listening(t, server)
  const example = blocksOf('docs/config-files.md', 'json5').find(({ text }) => text.includes(flag))?.text ?? ''
  const conf = {
    'orders.json5': example.replace('/run/secrets/orders', secret).replace('10s', '1s'),
    'agent.json': { telemetry: { dogstatsd_tags: [reference] }, log_level: 'debug' },
    'echo.json': { check: { name: 'echo', http: `http://127.0.0.1:\${PORT}/${reference}`, interval: '1s' } },
  }
  const env = { PORT: String(port), STAGE: 'blue' }
  const agent = await startAgent(t, { conf, env, flags: [flag, '-auto-reload-config=false'] })
  const get = async (url: string) => (await agent.api(url)).text()
  const passing = async () => JSON.parse(await get('/v1/health/checks/orders?filter=Status==passing')) as object[]
  await until('the check passes', async () => (await passing()).length > 0)
  t.hasStrict(JSON.parse(await get('/v1/agent/service/orders')), { Port: port, Tags: ['blue'] })
  await agent.api('/v1/agent/service/register', {
    method: 'PUT',
    body: JSON.stringify({ Name: 'api', Tags: ['${STAGE}'] }),
  })
  t.hasStrict(JSON.parse(await get('/v1/agent/service/api')), { Tags: ['${STAGE}'] }, 'requests are not expanded')

  t.match(await muster(['validate', flag, agent.conf], { env }), { code: 0 })
  t.match(await muster(['validate', flag, agent.conf], { env: { PORT: '1' } }), {
    code: 1,
    err: /orders\.json5:6:12 .*"STAGE" is not set/,
  })
  t.match(await muster(['doctor', flag, agent.conf], { env, agent }), { out: /ok +configuration/ })
  t.match(await muster(['check-config', flag, agent.conf], { env }), { code: 0, out: /service\.port/ })
  const manual = path.join(agent.directory, 'manual.json')
  writeConf(manual, { service: { name: 'manual-${STAGE}', port: '${PORT}' } })
  t.match(await muster(['services', 'register', flag, manual], { env, agent }), { code: 0 })
  t.hasStrict(JSON.parse(await get('/v1/agent/service/manual-blue')), { Port: port })
  t.match(await muster(['services', 'deregister', flag, manual], { env, agent }), { code: 0, out: /manual-blue/ })
  const checked = await muster(['check', flag, `${agent.conf}/orders.json5`], { env })
  t.match(checked, { code: 0, out: /you sent Bearer <hidden>/ })

  fs.writeFileSync(secret, 'sesame-two\n')
  accepted = 'Bearer sesame-two'
  await until('the old secret is rejected', async () => (await passing()).length === 0)
  const expect = { body: reference }
  writeConf(`${agent.conf}/more.json`, {
    check: { name: 'more', http: 'http://127.0.0.1:${PORT}/', interval: '1s', expect },
  })
  fs.writeFileSync(`${secret}.pem`, 'sesame-first-line\nsesame-second-line\n')
  const contents = `key \${file:${secret}.pem}`
  writeConf(`${agent.conf}/template.json`, { template: { contents, destination: 'out', command: 'cat out' } })
  const plan = await muster(['plan', flag], { agent })
  t.match(plan, { code: 2, out: /~ service orders[^]*expect.body of more: <hidden>[^]*dogstatsd_tags/ })
  t.match(plan.out, '+key <hidden>')
  const reload = await muster(['reload', '-format=json'], { agent })
  await until('the new secret is accepted', async () => (await passing()).length > 0)

  await until('the command has run', async () => (await get('/v1/agent/templates')).includes('"Output":"key '))
  const urls = [
    'templates',
    'self',
    'config',
    'config/settings',
    'checks',
    'plan',
    `config/file?path=${agent.conf}/orders.json5`,
  ]
  const shown = await Promise.all(urls.map(url => get(`/v1/agent/${url}`)))
  t.match(shown[3], /dogstatsd_tags","Value":\["<hidden>"\]/)
  await agent.stop()
  const persisted = fs
    .readdirSync(agent.dataDir, { recursive: true, withFileTypes: true })
    .flatMap(entry => (entry.isFile() ? fs.readFileSync(path.join(entry.parentPath, entry.name), 'latin1') : []))
  t.match(persisted.join(), 'you sent Bearer <hidden>')
  for (const text of [...shown, ...persisted, plan.out, reload.out, agent.output()])
    t.equal(/.{0,80}sesame/.exec(text)?.[0], undefined)
})
