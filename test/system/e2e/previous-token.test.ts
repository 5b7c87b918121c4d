import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { SavedTokens } from '../../../src/cli/api/saved-token.js'
import { startAgent } from '../../support/agent-process.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const previous = '11111111-2222-4333-8444-555555555555'
const current = '11111111-2222-4333-8444-666666666666'
const aclWith = (secret: string) => ({
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: secret } },
})

t.test('a new initial_management revokes the previous token', async t => {
  const first = await startAgent(t, { conf: { 'acl.json': aclWith(previous) } })
  await first.stop()
  fs.writeFileSync(path.join(first.conf, 'acl.json'), JSON.stringify(aclWith(current)))
  const { http: port } = await first.restart()
  const list = (token: string) => commandLine(['acl', 'token', 'list', `-token=${token}`], { port })
  await until('the previous token is rejected', async () => (await list(previous)).err.includes('ACL not found'))
  t.match(await list(current), { code: 0 })
})

t.test("doctor's fix for the token of another server's snapshot works with the token that init saves", async t => {
  const env = { HOME: temporaryDirectory(t) }
  const snapshot = path.join(env.HOME, 'backup.snap')
  const lost = await startAgent(t, { conf: { 'acl.json': aclWith(previous) } })
  await commandLine(['snapshot', 'save', `-token=${previous}`, snapshot], { port: lost.http })
  await lost.stop()
  const { http: port, dataDir } = await startAgent(t, { conf: { 'acl.json': aclWith(current) } })
  t.match(await commandLine(['snapshot', 'restore', `-token=${current}`, snapshot], { port }), { code: 0 })
  const muster = (line: string) => commandLine(line.split(' '), { port, env })
  const file = path.join(dataDir, 'local-credential')
  const save = (token: string) =>
    new SavedTokens(env).write({ secret: '', file, target: { kind: 'unix', path: '' } }, token)

  await save('11111111-2222-4333-8444-777777777777')
  t.match((await muster('doctor')).out, 'the token ACCESSOR', 'an invalid saved token hides no problem')
  await save(current)
  const [, fix = ''] = /\[acl-previous-token\]\n.*"muster (.*?)"/.exec((await muster('doctor')).out) ?? []
  t.match(await muster(fix), { code: 0 })
  t.notMatch((await muster('doctor')).out, 'acl-previous-token')
  t.match((await muster(`acl token list -token=${previous}`)).err, 'ACL not found')
})
