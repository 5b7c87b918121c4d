// @requires root
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import t from 'tap'
import { newCluster } from './cluster.js'
import { temporaryDirectory } from './temporary-directory.js'

/** Above the highest PID of Linux. */
const deadPid = 2 ** 22 + 1

t.test("a new cluster removes what this user's killed runs left behind, and nothing of another user", async t => {
  const [directory, previous] = [temporaryDirectory(t), os.tmpdir()]
  const [own, foreign] = [`muster-cluster-${deadPid}-own`, `muster-cluster-${deadPid}-foreign`]
  for (const name of [own, foreign]) fs.mkdirSync(path.join(directory, name))
  fs.chownSync(path.join(directory, foreign), 65_534, 65_534)
  process.env.TMPDIR = directory
  try {
    newCluster(t)
  } finally {
    process.env.TMPDIR = previous
  }
  t.strictSame(
    fs.readdirSync(directory).filter(name => name.includes(`-${deadPid}-`)),
    [foreign],
  )
})
