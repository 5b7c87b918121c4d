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

  await t.test('kv export fails if ACLs hide any key of the whole store, or all keys of a prefix', async t => {
    const rule = 'key_prefix "app/" { policy = "read" }'
    const whole = await muster(rule, 'kv export app/')
    t.matchStrict(whole, { code: 0, err: /^$/ })
    t.match(await muster(rule, 'kv export'), { code: 1, out: whole.out, err: /is incomplete.*key_prefix "" /s })
    t.match(await muster('key "other" { policy = "read" }', 'kv export app/'), { code: 1, err: 'is incomplete' })
    t.match(await muster(rule, 'kv export app/none/'), { code: 0, out: '[]\n', err: /^$/ })
  })

  await t.test('kv export warns if ACLs hide only some keys of a prefix', async t => {
    await muster('key_prefix "" { policy = "write" }', 'kv put app/second value')
    const partial = await muster('key "app/key" { policy = "read" }', 'kv export app/')
    t.match(partial, { code: 0, out: '"app/key"', err: 'Warning: the export is incomplete' })
  })
})
