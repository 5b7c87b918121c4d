// @requires root own-network
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { program } from '../support/agent-process.js'
import { musterProcess } from '../support/muster.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const nobody = 65534

void t.test("the commands validate and doctor report files that the agent's system user cannot read", async t => {
  const directory = temporaryDirectory(t)
  const at = (name: string) => path.join(directory, name)
  fs.chmodSync(directory, 0o755)
  for (const name of ['conf', 'data']) fs.mkdirSync(at(name), 0o755)
  fs.chownSync(at('data'), nobody, nobody)
  const template = { source: at('lb.ctmpl'), destination: at('lb.cfg') }
  const kv = [{ key: 'ca', file: at('ca.pem') }]
  fs.writeFileSync(at('conf/agent.json'), JSON.stringify({ data_dir: at('data'), template, kv }), { mode: 0o644 })
  for (const name of ['conf/security.json', 'lb.ctmpl', 'ca.pem']) fs.writeFileSync(at(name), '{}', { mode: 0o640 })
  const denied = (text: string) => [...text.matchAll(/user "nobody" cannot read (\S+\w)/g)].map(([, file]) => file)
  const files = [at('conf/security.json'), at('lb.ctmpl'), at('ca.pem')]

  const named = await musterProcess(['validate', '-user=nobody', at('conf')])
  t.strictSame([named.code, denied(named.err)], [1, files])
  const assumed = await musterProcess(['validate', at('conf')])
  t.strictSame([assumed.code, denied(assumed.err)], [0, files], 'warnings for the owner of data_dir')
  t.strictSame(denied((await musterProcess(['doctor', '-http-addr=127.0.0.1:1', at('conf')])).out), files)
  t.match(await musterProcess(['validate', '-user=no-such-user', at('conf')]), {
    code: 1,
    err: /cannot check files as/,
  })

  for (const file of files) fs.chownSync(file, 0, nobody)
  t.match(
    await musterProcess(['validate', '-strict', '-user=nobody', at('conf')]),
    { code: 0 },
    "the user's group may read",
  )
})

void t.test('without permission, commands advise running as root, and never wider permissions', async t => {
  const directory = temporaryDirectory(t)
  const at = (name: string) => path.join(directory, name)
  fs.chmodSync(directory, 0o755)
  fs.mkdirSync(at('closed'), 0o750)
  fs.mkdirSync(at('open'), 0o755)
  for (const name of ['closed/a.json', 'open/a.json', 'secret']) fs.writeFileSync(at(name), '{}', { mode: 0o600 })
  const write = (name: string, settings: object) => {
    fs.writeFileSync(at(name), JSON.stringify(settings), { mode: 0o644 })
  }
  write('tls.json', { cert_file: at('secret'), key_file: at('secret') })
  write('closed-tls.json', { cert_file: at('closed/a.json'), key_file: at('closed/a.json') })
  write('port.json', { ports: { dns: 53 } })
  write('template.json', { template: { source: at('secret'), destination: at('out') } })
  write('reference.json', { node_meta: { a: `\${file:${at('secret')}}` } })
  // The other user may not be able to enter the checkout.
  fs.cpSync(path.dirname(program), at('dist'), { recursive: true })
  const asNobody = (line: string) =>
    run(
      'setpriv',
      [
        ...[`--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups', 'env', '-i', `HOME=${directory}`],
        ...[process.execPath, at('dist/muster.js'), ...line.split(' ')],
      ],
      { cwd: directory },
    )

  for (const line of [
    ...['closed', 'closed/a.json', 'open', 'tls.json', 'closed-tls.json', 'template.json'].map(
      name => `validate ${name}`,
    ),
    ...['validate -config-expand-env reference.json', 'check closed', 'check-config closed', 'services register open'],
    ...['plan closed port.json', 'plan port.json closed'],
  ]) {
    const { out, err } = await asNobody(line)
    t.match(out + err, /run this command as root/i, line)
    t.notMatch(out + err, /readable for|chmod/, line)
  }
  for (const [name, topic] of [
    ['closed', 'configuration'],
    ['closed/a.json', 'configuration'],
    ['open', 'configuration'],
    ['tls.json', 'certificates'],
    ['port.json', 'ports'],
  ] as const) {
    const { out } = await asNobody(`doctor -http-addr=127.0.0.1:1 ${name}`)
    t.match(out, new RegExp(`^warning  ${topic}: .*\\n +run this command as root`, 'm'), name)
    t.notMatch(out, /^bad +(configuration|certificates|ports)/m, name)
  }
})
