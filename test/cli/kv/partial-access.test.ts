import t from 'tap'
import { startWorld } from '../../http/access/world.js'
import { commandLine } from '../../support/command-line.js'

void t.test('with access to only some keys', async t => {
  const { port, holder } = await startWorld(t)
  const muster = async (rules: string, line: string) =>
    commandLine(line.split(' '), { port, env: { MUSTER_HTTP_TOKEN: await holder(rules) } })

  await t.test('acl explain names the rule that a recursive read needs', async t => {
    const [rule = ''] = /key_prefix "app\/".*/.exec((await muster('', 'acl explain key:app/ read')).out) ?? []
    t.equal((await muster(rule, 'kv get -recurse app/')).out, 'app/key:value\n')
    t.notMatch((await muster('', 'acl explain key:app/key read')).out, 'key_prefix')
  })

  await t.test('kv export warns if ACLs hide keys', async t => {
    const rule = 'key_prefix "app/" { policy = "read" }'
    const whole = await muster(rule, 'kv export app/')
    t.equal(whole.err, '')
    t.match(await muster(rule, 'kv export'), { code: 0, out: whole.out, err: 'the export is incomplete' })
  })
})
