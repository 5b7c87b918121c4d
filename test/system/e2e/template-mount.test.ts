// @requires root
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

t.test('a template destination that is a bind mount fails with a hint to mount its directory instead', async t => {
  const cwd = temporaryDirectory(t)
  for (const name of ['in', 'host', 'my out']) fs.writeFileSync(path.join(cwd, name), name)
  const script = 'mount --bind host "my out" && exec "$@" template -once -template "in:my out"'
  t.match(await run('unshare', ['--mount', 'sh', '-c', script, 'sh', process.execPath, program], { cwd }), {
    code: 1,
    err: /my out is a mount point.*mount its directory/,
  })
})
