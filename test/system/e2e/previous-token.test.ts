import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { SavedTokens } from '../../../src/cli/api/saved-token.js'
import { startAgent } from '../../support/agent-process.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const previous = '11111111-2222-4333-8444-555555555555'
const current = '11111111-2222-4333-8444-666666666666'
const aclWith = (secret: string) => ({
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: secret } },
})

t.test("doctor's fix for a previous initial_management token works with the token that init saves", async t => {
  const first = await startAgent(t, { conf: { 'acl.json': aclWith(previous) } })
  await first.stop()
  fs.writeFileSync(path.join(first.conf, 'acl.json'), JSON.stringify(aclWith(current)))
  const { http: port, dataDir } = await first.restart()
  const env = { HOME: temporaryDirectory(t) }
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
