import t from 'tap'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'

t.test('the request log redacts ?token values, even if percent-encoded or nested in another parameter', async t => {
  const { get, logs } = await serve(t, {}, { debug: true })
  const targets = {
    '/v1/kv/a?raw': '/v1/kv/a?raw',
    '/v1/kv/a?to%6ben=s3cret&raw': '/v1/kv/a?token=<hidden>&raw=',
    '/v1/kv/a?watch=/v1/kv/b%3Ftoken%3Ds3cret': '/v1/kv/a?watch=%2Fv1%2Fkv%2Fb%3Ftoken%3D<hidden>',
  }
  for (const target of Object.keys(targets)) await get(target)
  const shown = (): readonly unknown[] =>
    logs.root.lines.filter(({ message }) => message === 'Request finished').map(({ fields }) => fields.url)
  await until('all requests are logged', () => shown().length === 3)
  t.strictSame(shown(), Object.values(targets))
})
