import t from 'tap'
import { agreementOf, permittedChanges } from '../../src/declared/agreement.js'

/** A server that is alive, with its digest and the revision at which it published that. */
const server = (digest: string | undefined, published: number, isSelf = false) =>
  ({ name: `at ${published}`, state: 'alive', digest, published, isSelf }) as const

void t.test('only the server that received the newest files last writes them', async t => {
  const isWriter = (...others: readonly ReturnType<typeof server>[]) =>
    agreementOf([server('own', 2, true), ...others]).isWriter
  t.strictSame([isWriter(), isWriter(server('own', 1)), isWriter(server('old', 1))], [true, true, true])
  t.strictSame([isWriter(server('own', 3)), isWriter(server('new', 3))], [false, false])
})

void t.test('nothing is deleted while a server declares nothing, and only added while files conflict', async t => {
  const permitted = (digest: string | undefined, ...ops: readonly ('create' | 'update' | 'delete')[]) => {
    const changes = ops.map(op => ({ op }))
    return permittedChanges(agreementOf([server('own', 2, true), server(digest, 1)]), changes).map(({ op }) => op)
  }
  t.strictSame(permitted('own', 'create', 'update', 'delete'), ['create', 'update', 'delete'])
  for (const none of ['', undefined]) t.strictSame(permitted(none, 'create', 'update', 'delete'), ['create', 'update'])
  t.strictSame(permitted('old', 'create', 'delete'), ['create'])
  t.strictSame(permitted('old', 'create', 'update'), [])
})

void t.test('a server that has published no digest does not have the newest files', async t => {
  t.equal(agreementOf([server(undefined, 0, true)]).isNewest, false)
})
