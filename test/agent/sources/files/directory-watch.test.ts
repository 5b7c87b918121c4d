import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { watchDirectory } from '../../../../src/agent/sources/files/directory-watch.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'

for (const initial of [0, 300])
  t.test(`the directory watcher reports every new file while a directory grows from ${initial} entries`, async t => {
    const directory = temporaryDirectory(t)
    const add = (name: string): void => {
      fs.writeFileSync(path.join(directory, name), '')
    }
    for (let i = 0; i < initial; i++) add(`old-${i}`)
    const reported = new Set<string | undefined>()
    const errors: unknown[] = []
    const watch = watchDirectory(
      directory,
      name => reported.add(name),
      error => errors.push(error),
    )
    t.teardown(() => watch.close())
    await watch.ready
    for (let i = 0; i < 150; i++) {
      add(`new-${i}`)
      await until(`new-${i} is reported`, () => reported.has(`new-${i}`), 10_000)
    }
    t.strictSame([reported.size, errors], [150, []])
  })
