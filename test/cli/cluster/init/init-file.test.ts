// @requires root
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { writeInitFile } from '../../../../src/cli/cluster/init/init-file.js'
import type { InitPlan } from '../../../../src/model/cluster-init.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'

void t.test("root gives init's file to the agent's user alone if that user owns the directory", async t => {
  const directory = temporaryDirectory(t)
  fs.chownSync(directory, 1001, 1002)
  const File = path.join(directory, 'init.json5')
  writeInitFile({ File, Uid: 1001, Gid: 1002, Bind: '' } as InitPlan)
  const { uid, gid, mode } = fs.statSync(File)
  t.strictSame([uid, gid, mode & 0o777], [1001, 1002, 0o600])
})
