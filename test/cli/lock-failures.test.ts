import t from 'tap'
import { register } from '../../src/catalog/index.js'
import { startWorld } from '../http/access/world.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'

const session = 'session "n1" { policy = "write" }'
const mutex = 'key "a/x/.lock" { policy = "write" }'
const semaphore = 'key_prefix "a/x/" { policy = "write" }'

void t.test('a denied muster lock prints exactly the rules that its token lacks, and they work', async t => {
  const { port, holder, catalog } = await startWorld(t)
  const checks = [{ id: 'serfHealth', name: 'alive', status: 'passing' }] as const
  await catalog.execute(register({ node: 'n1', address: '127.0.0.1', checks }))
  for (const [limit, has, lacks] of [
    [1, '', `${session} ${mutex}`],
    [1, session, mutex],
    [1, mutex, session],
    [2, '', `${session} ${semaphore}`],
    [2, session, semaphore],
    [2, semaphore, session],
    [2, `${session} ${semaphore} key "a/x/.lock" { policy = "read" }`, mutex],
  ] as const) {
    const lock = async (rules: string) =>
      commandLine(['lock', `-n=${limit}`, `-token=${await holder(rules)}`, 'a/x', 'exit'], { port })
    t.match(await lock(has), { code: 1, err: `; add ${lacks} to one of its policies\n` })
    t.strictSame(await lock(`${has} ${lacks}`), { code: 0, out: '', err: '' })
  }
  t.match((await commandLine(['lock', 'a/x', 'exit'], { port })).err, `a token that has ${session} ${mutex} in`)
})

void t.test('muster lock reports that its session has ended during the wait', async t => {
  // The stub responds to a renewal with 404.
  const { port } = await startApiStub(t, {
    'PUT /v1/session/create': { body: { ID: 's' } },
    'PUT /v1/session/destroy/s': { body: true },
    'PUT /v1/kv/job%2F.lock': { status: 500, body: 'invalid session "s"' },
  })
  t.match(await commandLine(['lock', 'job', 'exit'], { port }), { code: 1, err: /^The session ended/ })
})
