import t from 'tap'
import { writeFiles } from '../../declared/datacenter.js'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('kv sync writes nothing if the token cannot read a key that seems absent', async t => {
  const cwd = temporaryDirectory(t)
  writeFiles(cwd, { 'values/a': '1' })
  const { port, requests } = await startApiStub(t, {
    'POST /v1/internal/acl/authorize': { body: [{ Segment: 'app/a', Allow: false }] },
  })
  const { err } = await commandLine(['kv', 'sync', 'values', 'app'], { port, cwd })
  t.match(err, 'the token cannot read app/a, so nothing was written')
  t.notMatch(requests.join('\n'), /^(?:PUT|DELETE)/m)
})
