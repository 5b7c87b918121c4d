import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'

const aclWith = (secret: string) => ({ acl: { enabled: true, tokens: { initial_management: secret } } })

t.test('a single server lists its previous initial_management token as a problem', async t => {
  const first = await startAgent(t, { conf: { 'acl.json': aclWith('11111111-2222-4333-8444-555555555555') } })
  await first.stop()
  fs.writeFileSync(path.join(first.conf, 'acl.json'), JSON.stringify(aclWith('11111111-2222-4333-8444-666666666666')))
  const second = await first.restart()
  t.match(await (await second.api('/v1/agent/problems')).json(), [{ Code: 'acl-previous-token' }])
})
