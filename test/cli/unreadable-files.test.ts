// @requires root
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { musterProcess } from '../support/muster.js'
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
