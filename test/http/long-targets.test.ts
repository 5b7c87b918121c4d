import t from 'tap'
import { secretOf } from '../../src/http/access/caller.js'
import { callerKeyOf } from '../../src/http/limits/caller-key.js'
import { RequestQuery } from '../../src/http/request/query.js'
import { readRequestPath } from '../../src/http/request/request-path.js'
import { collectGarbage } from '../support/collect-garbage.js'

void t.test('the parts of a request that become cache keys do not retain its long URL', async t => {
  const usedBytes = (): number => (collectGarbage(), process.memoryUsage().heapUsed)
  const before = usedBytes()
  const keys = Array.from({ length: 100 }, (_, at) => {
    const target = `/v1/kv/a-key-of-some-length?token=a-token-of-some-length-${at}&junk=${'x'.repeat(500_000)}`
    const path = readRequestPath(target)
    return (
      path.kind === 'ok' && [
        path.decoded,
        secretOf(new RequestQuery(path.search), () => undefined),
        callerKeyOf('::1', target, []),
      ]
    )
  })
  t.ok(usedBytes() - before < 10_000_000)
  t.strictSame(keys[7], ['/v1/kv/a-key-of-some-length', 'a-token-of-some-length-7', '::1\na-token-of-some-length-7'])
})
