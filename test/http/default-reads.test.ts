import t from 'tap'
import { seconds } from '../../src/common/duration.js'
import { isDefaultRead } from '../../src/http/reads/read-options.js'
import { Query } from '../../src/http/request/query.js'

void t.test('which reads the holder of the read lease answers sooner than other servers', async t => {
  const settings = {
    defaultQueryTime: seconds(1),
    maxQueryTime: seconds(1),
    cluster: { discoveryMaxStale: seconds(5) },
  }
  for (const [path, search, expected] of [
    ['/v1/kv/a', '', true],
    ['/v1/kv/a', 'stale', false],
    ['/v1/kv/a', 'consistent', false],
    ['/v1/kv/a', 'max_stale=1s', false],
    ['/v1/kv/a', 'max_stale=0s', true],
    ['/v1/catalog/nodes', '', false],
    ['/v1/catalog/nodes', 'leader', true],
  ] as const)
    t.equal(isDefaultRead(new Query(search), path, settings), expected, `${path}?${search}`)
})
