import t from 'tap'
import { validateText } from '../../src/config/index.js'

const findings = (config: object): readonly string[] =>
  validateText('a.json', JSON.stringify(config), 'json').diagnostics.map(
    ({ severity, at, message }) => `${severity} ${at?.column} ${message}`,
  )

t.test('validate reports invalid values and keys of the DNS settings by service, with their positions', async t => {
  for (const [dns, expected] of [
    [{ prefer: { web: 'zon' } }, /^error 32 "web" must be "node", "zone" or "off"/],
    [{ prefer: { web: false } }, /^error 32 "web" must be "node", "zone" or "off", found false$/],
    [{ prefer: 'zone' }, /^error 25 "prefer" must be an object/],
    [{ prefer: { '*-db': 'off' } }, /^error 33 .* a service name that may end in "\*", found "\*-db"$/],
    [{ prefer_min_instances: { web: 0 } }, /^error 46 "web" must be at least 1/],
    [{ serve_critical: { web: 'yes' } }, /^error 40 "web" must be true, false or a percentage .*, found "yes"$/],
    [{ serve_critical: { web: '0%' } }, /^error 40 "web" must be .* from "1%" to "100%", found "0%"$/],
    [{ serve_critical: { 'w*': '101%' } }, /^error 39 "w\*" must be .* found "101%"$/],
    [{ serve_critical: { web: 50 } }, /^error 40 "web" must be true or false or a text, found /],
    [{ prefer: { web: 'zone' } }, /^warning 25 .* this agent has no "locality"/],
  ] as const)
    t.match(findings({ dns_config: dns }).join('\n'), expected)
})

t.test('preferring the zone requires a locality, and preferring the node does not', async t => {
  t.strictSame(findings({ dns_config: { prefer: { '*': 'node', 'db': 'off' } } }), [])
  t.strictSame(findings({ dns_config: { prefer: { '*': 'zone' } }, locality: { region: 'eu', zone: 'a' } }), [])
})
