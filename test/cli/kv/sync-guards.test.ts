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

void t.test('an interrupted kv sync reports which keys it has written', async t => {
  const cwd = temporaryDirectory(t)
  writeFiles(cwd, Object.fromEntries(Array.from({ length: 130 }, (_, i) => [`values/k${100 + i}`, '1'])))
  const interrupted = new AbortController()
  let transactions = 0
  const { port } = await startApiStub(t, { 'PUT /v1/txn': () => (++transactions === 2 && interrupted.abort(), {}) })
  const args = ['kv', 'sync', 'values', 'app']
  const { code, out, err } = await commandLine(args, { port, cwd, interrupted: interrupted.signal })
  t.strictSame([code, err], [1, 'Error: the sync was interrupted\n'])
  t.match(out, /k163\n\+ app\/k164 \(may have been written\).*k228 \(not written\).*Stopped: 64 added/s)
})
