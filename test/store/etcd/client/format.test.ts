import t from 'tap'
import { dataFormat, formatMarker } from '../../../../src/store/data-format.js'
import { FormatGuard } from '../../../../src/store/etcd/client/format.js'

const key = Buffer.from('format')
const newer = Buffer.from(JSON.stringify({ format: dataFormat + 1 }))

function guardOf(value: Buffer) {
  const calls: object[] = []
  const reported: string[] = []
  const call = async (_method: unknown, request: object) => {
    calls.push(request)
    return { kvs: [{ value, version: 1 }] }
  }
  const guard = new FormatGuard({ call } as never, { internalKey: () => key } as never, ({ code }) =>
    reported.push(code),
  )
  return { guard, calls, reported }
}

void t.test('a catalog in etcd with a newer format is not opened, and its marker is not overwritten', async t => {
  const { guard, calls } = guardOf(newer)
  await t.rejects(guard.ensure(), { code: 'DATA_FORMAT' })
  t.strictSame(calls, [{ key }])
})

void t.test('a server reports it when another one upgrades the format', async t => {
  const { guard, reported } = guardOf(Buffer.from(formatMarker))
  guard.observe(Buffer.from('other'), newer)
  guard.observe(key, Buffer.from(formatMarker))
  t.strictSame(reported, [])
  guard.observe(key, newer)
  t.strictSame(reported, ['DATA_FORMAT'])
})
