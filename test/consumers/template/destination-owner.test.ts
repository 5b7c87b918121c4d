// @requires root
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { TemplateDefinition } from '../../../src/config/index.js'
import { TemplateDestination } from '../../../src/consumers/template/destination.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('a destination retains its owner and mode, and gets a new owner without new content', async t => {
  const file = path.join(temporaryDirectory(t), 'out')
  fs.writeFileSync(file, 'old', { mode: 0o640 })
  fs.chownSync(file, 1001, 1002)
  const render = async (user: string, group: string): Promise<readonly number[]> => {
    const definition = { destination: file, user, group, command: [] } as unknown as TemplateDefinition
    const destination = new TemplateDestination(definition)
    if (await destination.stage(Buffer.from('new'))) await destination.commit()
    const { uid, gid, mode } = fs.statSync(file)
    return [uid, gid, mode & 0o777]
  }
  t.strictSame(await render('', ''), [1001, 1002, 0o640])
  t.strictSame(await render('1003', ''), [1003, 1002, 0o640])
  t.strictSame(await render('', '1004'), [1003, 1004, 0o640])
})
