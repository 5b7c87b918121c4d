import t from 'tap'
import { formatJoinString, isJoinString, joinTokenId, parseJoinString } from '../../../src/model/acl/join-string.js'
import fc from '../../support/fast-check.js'

const bytes = (length: number) =>
  fc.uint8Array({ minLength: length, maxLength: length }).map(array => Buffer.from(array).toString('base64url'))
const address = fc.constantFrom('10.0.0.1:8301', '[2001:db8::1]:8301', 'muster.example.com:9301')
const tokens = fc.record(
  { server: fc.boolean(), ca: bytes(32), secret: bytes(24), addresses: fc.array(address, { maxLength: 5 }) },
  { noNullPrototype: true },
)

function errorOf(text: string): string {
  try {
    parseJoinString(text)
    return 'accepted'
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

void t.test('the format of a join token is stable', t => {
  const ca = Buffer.alloc(32, 1).toString('base64url')
  const secret = Buffer.alloc(24, 2).toString('base64url')
  t.equal(
    formatJoinString({ server: false, ca, secret, addresses: ['10.0.0.1:8301'] }),
    'muster1_client_AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQECAgICAgICAgICAgICAgICAgICAgICAgIxMC4wLjAuMTo4MzAxrWcCYg',
  )
  t.equal(joinTokenId(secret), '35a22dee09e6')
  t.end()
})

void t.test('a join token is one word, and survives a terminal that wraps it', t => {
  const property = fc.property(tokens, fc.nat(), (token, position) => {
    const text = formatJoinString(token)
    const at = position % text.length
    t.match(text, /^[\w-]+$/)
    t.strictSame(parseJoinString(` ${text.slice(0, at)}\r\n${text.slice(at)}\n`), token)
  })
  fc.assert(property, { numRuns: 20 })
  t.end()
})

void t.test('a join token that is cut off or has another character is rejected without being quoted', t => {
  const errors = new Set<string>()
  const property = fc.property(tokens, fc.nat(), fc.constantFrom('A', 'b', '-', '=', 'é'), (token, position, other) => {
    const text = formatJoinString(token)
    const at = position % text.length
    fc.pre(text[at] !== other)
    errors.add(errorOf(text.slice(0, at))).add(errorOf(text.slice(0, at) + other + text.slice(at + 1)))
  })
  fc.assert(property, { numRuns: 500 })
  t.strictSame([...errors].sort(), [
    'the join token does not start with muster1_client_ or muster1_server_',
    'the join token is empty',
    'the join token is incomplete or damaged',
  ])
  t.end()
})

void t.test("a client's token with the prefix of a server's is damaged, but is still no address", t => {
  const [token] = fc.sample(tokens, { numRuns: 1 })
  const edited = token && formatJoinString({ ...token, server: false }).replace('client', 'server')
  t.equal(errorOf(edited ?? ''), 'the join token is incomplete or damaged')
  t.strictSame([edited ?? '', 'muster1.example.com', 'muster-server-0'].map(isJoinString), [true, false, false])
  t.end()
})
