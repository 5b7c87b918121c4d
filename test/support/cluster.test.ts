// @requires root
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import t from 'tap'
import { newCluster } from './cluster.js'
import { temporaryDirectory } from './temporary-directory.js'

/** Above the highest PID of Linux. */
const deadPid = 2 ** 22 + 1

t.test('a new cluster removes what killed runs left behind, but not for another user or container', async t => {
  const directory = temporaryDirectory(t)
  const previous = os.tmpdir()
  const own = `muster-cluster-${deadPid}-own`
  const foreign = `muster-cluster-${deadPid}-foreign`
  const contained = `muster-cluster-${deadPid}-contained`
  for (const name of [own, foreign, contained]) fs.mkdirSync(path.join(directory, name))
  fs.writeFileSync(path.join(directory, contained, 'pid-namespace'), 'pid:[1]')
  fs.chownSync(path.join(directory, foreign), 65_534, 65_534)
  process.env.TMPDIR = directory
  try {
    newCluster(t)
  } finally {
    process.env.TMPDIR = previous
  }
  t.strictSame(
    fs.readdirSync(directory).filter(name => name.includes(`-${deadPid}-`)),
    [contained, foreign],
  )
})
