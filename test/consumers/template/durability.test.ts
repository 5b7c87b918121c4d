// @requires coreutils
import fs from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import t from 'tap'
import { Rig } from './support.js'

t.test('a rendered file is flushed before its rename, and its directory before the command runs', async t => {
  const rig = new Rig(t)
  const handle = await open(process.execPath)
  await handle.close()
  const flushes: string[] = []
  t.capture(Object.getPrototypeOf(handle) as FileHandle, 'sync', async function (this: FileHandle) {
    const flushed = (await this.stat()).isDirectory() ? 'directory' : 'file'
    const present = ['.out.muster-new', '.out.muster-pending', 'out', 'ran'].filter(name =>
      fs.existsSync(rig.path(name)),
    )
    flushes.push(`${flushed}: ${present.join(' ')}`)
  })
  rig.declare({ out: { contents: 'text', command: 'printf yes > $DIR/ran' } })
  await rig.holds('ran', 'yes')
  t.strictSame(flushes, [
    'file: .out.muster-new',
    'directory: .out.muster-new .out.muster-pending',
    'directory: .out.muster-pending out',
  ])
})
