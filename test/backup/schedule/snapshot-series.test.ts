import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { SnapshotSeries } from '../../../src/backup/schedule/snapshot-series.js'
import { formatSnapshotName } from '../../../src/model/snapshot-name.js'
import { uuid } from '../../catalog/samples.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const clusterId = uuid('a')
const nameOf = (sequence: number): string => formatSnapshotName({ time: 0, node: 'n1', clusterId, sequence })

void t.test('an interrupted write counts neither as a retained snapshot nor as the last one', async t => {
  const directory = temporaryDirectory(t)
  for (const name of [nameOf(1), `${nameOf(2)}.tmp`]) fs.writeFileSync(path.join(directory, name), '')
  const series = new SnapshotSeries(directory, clusterId, 'n1')
  await series.rotate(1)
  t.equal((await series.prepare())?.sequence, 1)
  t.strictSame(fs.readdirSync(directory), [nameOf(1)])
})

void t.test('a directory that cannot be listed or written is an error, and not an empty series', async t => {
  const series = new SnapshotSeries(temporaryDirectory(t), clusterId, 'n1')
  for (const method of ['readdir', 'access'] as const) {
    const { restore } = t.capture(fs.promises, method, () =>
      Promise.reject(Object.assign(new Error(method), { code: 'EACCES' })),
    )
    await t.rejects(series.prepare(), { message: method })
    restore()
  }
})
