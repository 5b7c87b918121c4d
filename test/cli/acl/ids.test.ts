import t from 'tap'
import { anonymousAccessor } from '../../../src/model/acl/access.js'
import { startApiStub } from '../../support/api-stub.js'
import { runCommand } from './command-line.js'

t.test('acl token read and update accept "anonymous" as the ID of the anonymous token', async t => {
  const path = `/v1/acl/token/${anonymousAccessor}`
  const body = { AccessorID: anonymousAccessor, SecretID: 'anonymous', Description: '', CreateTime: '' }
  const stub = await startApiStub(t, { [`GET ${path}`]: { body }, [`PUT ${path}`]: { body } })
  for (const verb of ['read', 'update'])
    t.match(await runCommand(stub, ['acl', 'token', verb, '-id', 'anonymous']), { code: 0, out: anonymousAccessor })
  t.strictSame(
    stub.requests.map(request => request.split(' ', 2).join(' ')),
    [`GET ${path}`, `GET ${path}`, `PUT ${path}`],
  )
})
