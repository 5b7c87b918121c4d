// @requires linux prlimit
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { program } from '../support/agent-process.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

t.test('a command fails with a message if its output does not fit into a file', async t => {
  const file = path.join(temporaryDirectory(t), 'out')
  const schema = (target: string, limit: string) =>
    run('sh', ['-c', 'exec "$@" > "$0"', target, 'prlimit', `--fsize=${limit}`, process.execPath, program, 'schema'])
  t.match(await schema(file, '1000'), { code: 1, err: /^Error: the output is incomplete: EFBIG/ })
  t.match(await schema('/dev/full', 'unlimited'), { code: 1, err: /^Error: the output is incomplete: ENOSPC/ })
  t.match(await schema(file, 'unlimited'), { code: 0, err: /^$/ })
  t.type(JSON.parse(fs.readFileSync(file, 'utf8')), 'object')
})
