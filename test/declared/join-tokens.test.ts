import path from 'node:path'
import t from 'tap'
import { revokeJoinToken } from '../../src/acl/store/index.js'
import { formatJoinString, joinSecretHash, newJoinSecret } from '../../src/model/acl/join-string.js'
import { newMachine, tryEnroll } from '../acl/store/enrollments.js'
import { run } from '../acl/store/requests.js'
import { failure } from '../cluster/rpc/failure.js'
import { openDatacenter, type TestServer } from './datacenter.js'

const ca = Buffer.alloc(32, 1).toString('base64url')

function generate(server = false) {
  const secret = newJoinSecret()
  return { text: `${formatJoinString({ server, ca, secret, addresses: [] })}\n`, hash: joinSecretHash(secret), server }
}

const declaring = ({ directory }: TestServer, fields: object = {}) => ({
  'conf/acl.json': {
    acl: {
      enabled: true,
      declared: { join_tokens: [{ name: 'web', secret_file: path.join(directory, 'web.token'), ...fields }] },
    },
  },
})

void t.test('a declared join token follows its files, and an edit does not reset its uses', async t => {
  const dc = await openDatacenter(t)
  const server = dc.add()
  const token = generate()
  const rotated = generate()
  const enroll = (node: string, used = token) => tryEnroll(dc.catalog, newMachine(node), used, { ca })
  server.write({ 'web.token': token.text, ...declaring(server, { node_prefix: 'web-', uses: 1 }) })
  await server.start()
  server.declarations.setLeader(true)
  await dc.run()
  t.strictSame([await enroll('db-1'), await enroll('web-1')], ['JOIN_TOKEN_SCOPE', 'new'])
  const id = dc.catalog.joinTokens.named(token.hash)?.id ?? ''
  t.match(await failure(run(dc.catalog, revokeJoinToken(id))), { status: 409, message: /is declared at .*acl.json:1/ })

  server.write(declaring(server, { node_prefix: 'web-', uses: 1, description: 'edited' }))
  await dc.run()
  t.equal(dc.catalog.joinTokens.get(id)?.description, 'edited')
  t.equal(await enroll('web-2'), 'JOIN_TOKEN_USED')

  server.write({ 'web.token': rotated.text })
  await dc.run()
  t.strictSame([await enroll('web-2'), await enroll('web-2', rotated)], ['JOIN_TOKEN_UNKNOWN', 'new'])

  server.write({ 'conf/acl.json': { acl: { enabled: true } } })
  await dc.run()
  t.strictSame([dc.catalog.joinTokens.all(), server.problems()], [[], []])
})

void t.test("a server's token or a damaged one cannot be declared", async t => {
  const dc = await openDatacenter(t)
  const server = dc.add()
  server.write(declaring(server))
  await server.start()
  server.declarations.setLeader(true)
  for (const [text, cause] of [
    [generate(true).text, /server/],
    [generate().text.slice(0, -5), /is incomplete or damaged/],
  ] as const) {
    server.write({ 'web.token': text })
    await dc.run()
    t.strictSame(dc.catalog.joinTokens.all(), [])
    t.match(server.problems(), [cause])
    t.notOk(server.problems().join().includes(text.slice(-30, -10)))
  }
})

void t.test('a leader with old files does not bring back a join token that was removed', async t => {
  const dc = await openDatacenter(t)
  const current = dc.add()
  const outdated = dc.add()
  const token = generate()
  for (const server of [current, outdated]) {
    server.write({ 'web.token': token.text, ...declaring(server) })
    await server.start()
  }
  current.declarations.setLeader(true)
  await dc.run()
  t.equal(dc.catalog.joinTokens.all().length, 1)
  current.write({ 'conf/acl.json': { acl: { enabled: true } } })
  await dc.run()
  current.declarations.setLeader(false)
  outdated.declarations.setLeader(true)
  await dc.run(30_000)
  t.equal(await tryEnroll(dc.catalog, newMachine('n1'), token, { ca }), 'JOIN_TOKEN_UNKNOWN')
})
