import t from 'tap'
import { readRules } from '../../../src/policy/index.js'
import { startApiStub } from '../../support/api-stub.js'
import { runCommand } from './command-line.js'

const denials = [{ Resource: 'key', Segment: 'a', Access: 'read', Count: 2, LastTime: '2026-12-01T00:00:00Z' }]
const rule = 'key "a" { policy = "read" }'

t.test('"acl missing" prints parsable rules for denied requests, even if a token description has newlines', async t => {
  const stub = await startApiStub(t, {
    'GET /v1/acl/missing': {
      body: {
        Tokens: [
          { AccessorID: 'a1', Description: 'x\nacl = "write"', Refused: denials, Rules: rule, Denied: [] },
          {
            AccessorID: '00000000-0000-0000-0000-000000000002',
            Description: '',
            Refused: denials,
            Rules: rule,
            Denied: [],
          },
        ],
        Unanswered: ['s2', 's3'],
      },
    },
  })
  const { code, out } = await runCommand(stub, ['acl', 'missing'])
  t.equal(code, 0)
  t.strictSame(
    readRules(out).map(one => (one.match === 'whole' ? one.resource : one.name)),
    ['a', 'a'],
  )
  t.match(out, /^# Denials from s2, s3 are not included: no response\.$/m)
  t.match(out, /^# requests without a token .*\n# These rules would apply to all anonymous requests/m)
})
