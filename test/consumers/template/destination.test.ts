// @requires posix
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import type { TemplateDefinition } from '../../../src/config/index.js'
import { TemplateDestination } from '../../../src/consumers/template/destination.js'
import { platform } from '../../../src/lib/platform/index.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { recordFlushes } from '../../support/flushes.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** A destination that exists, with the content `old`. */
function open(t: Test, oldMode: number, more: Partial<TemplateDefinition> = {}) {
  const folder = temporaryDirectory(t)
  const file = path.join(folder, 'out')
  fs.writeFileSync(file, 'old', { mode: oldMode })
  const definition = { destination: file, user: '', group: '', command: [], ...more } as TemplateDefinition
  return { folder, file, destination: new TemplateDestination(definition) }
}

void t.test('a stricter mode applies even if the content is unchanged', async t => {
  const { file, destination } = open(t, 0o644, { mode: 0o600 })
  t.equal(await destination.stage(Buffer.from('old')), false)
  assertPrivateMode(t, file)
})

void t.test(
  'where files inherit permissions, a shared file is replaced by a private one with the same content',
  async t => {
    for (const isShared of [true, false]) {
      const { destination } = open(t, 0o644, { mode: 0o600 })
      const restricted: string[] = []
      const restrictCommand = (file: string): undefined => void restricted.push(file)
      const { restore } = t.intercept(platform, 'files', {
        value: { ...platform.files, restrictCommand, isShared: () => isShared },
      })
      t.equal(await destination.stage(Buffer.from('old')), isShared)
      t.strictSame(restricted, isShared ? [destination.staged] : [])
      restore()
    }
  },
)

void t.test('a private destination stays private, and is not staged through a link', async t => {
  const { folder, file, destination } = open(t, 0o600)
  fs.writeFileSync(path.join(folder, 'other'), 'other')
  fs.symlinkSync('other', destination.staged)
  await destination.stage(Buffer.from('secret'))
  await destination.commit()
  assertPrivateMode(t, file)
  t.equal(fs.readFileSync(path.join(folder, 'other'), 'utf8'), 'other')
})

void t.test('the content and the pending command are flushed before the file is replaced', needs('Linux'), async t => {
  const { folder, destination } = open(t, 0o644, { command: ['true'] })
  const flushed = await recordFlushes(t, folder)
  await destination.stage(Buffer.from('new'))
  await destination.commit()
  t.strictSame(flushed, ['.out.muster-new', '.'])
})

void t.test('the staged file is private from its creation, before it gets the mode of the destination', async t => {
  const { destination } = open(t, 0o640)
  const openFile = fs.promises.open
  const modes: number[] = []
  const { restore } = t.capture(fs.promises, 'open', async (...args: Parameters<typeof openFile>) => {
    const handle = await openFile(...args)
    modes.push((await handle.stat()).mode & 0o777)
    return handle
  })
  await destination.stage(Buffer.from('secret'))
  restore()
  t.strictSame(modes, [0o600])
})

void t.test('a new file honors the umask, and others may not read it if it has keys', async t => {
  const previous = process.umask(0)
  t.teardown(() => process.umask(previous))
  for (const [umask, readsKeys, mode, expected] of [
    [0o022, false, undefined, 0o644],
    [0o022, true, undefined, 0o640],
    [0o077, true, undefined, 0o600],
    [0o077, false, undefined, 0o600],
    [0o077, true, 0o644, 0o644],
  ] as const) {
    const { file, destination } = open(t, 0o600, { mode })
    fs.rmSync(file)
    process.umask(umask)
    await destination.stage(Buffer.from('new'), readsKeys)
    await destination.commit()
    t.equal(fs.statSync(file).mode & 0o777, expected)
  }
})
