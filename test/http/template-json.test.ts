import t from 'tap'
import { revealTo } from '../../src/http/serializers/template-json.js'
import { unclassified, type DataRead } from '../../src/model/consumers/templates.js'
import { callerWith } from '../support/caller.js'

const key: DataRead = { resource: 'key', name: 'app/' }
const prefix: DataRead = { ...key, isPrefix: true }
const services: DataRead = { resource: 'service' }
const readApp = 'key_prefix "app/" { policy = "read" }'
const readServices = 'service_prefix "" { policy = "read" }'

const cases: [string, string, DataRead[], boolean][] = [
  ['a key that the caller may read', 'key "app/" { policy = "read" }', [key], true],
  ['a key that the caller may not read', 'key "other" { policy = "read" }', [key], false],
  ['a prefix that the caller may read entirely', readApp, [prefix], true],
  ['a prefix of which the caller may read only the exact key', 'key "app/" { policy = "read" }', [prefix], false],
  ['a prefix with one denied key below it', `${readApp} key "app/secret" { policy = "deny" }`, [prefix], false],
  ['the service list, if the caller may read all services', readServices, [services], true],
  ['the service list, if one service is denied', `${readServices} service "a" { policy = "deny" }`, [services], false],
  ['an allowed prefix and a denied service list', readApp, [prefix, services], false],
  ['a local file, for a caller with acl:write', 'acl = "write"', [unclassified], true],
  ['a local file, for a caller with acl:read', `acl = "read" ${readApp}`, [unclassified], false],
]

for (const [subject, rules, reads, isShown] of cases)
  t.test(`the API ${isShown ? 'shows' : 'redacts'} the output of a template that reads ${subject}`, async t => {
    const reveal = revealTo(callerWith(rules))
    const guarded = { text: 'text', redacted: 'redacted', reads }
    const expected = isShown ? 'text' : 'redacted'
    t.strictSame([reveal(guarded), reveal(guarded)], [expected, expected])
  })
