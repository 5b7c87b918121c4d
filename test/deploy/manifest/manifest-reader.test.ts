import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { ManifestReader } from '../../../src/deploy/manifest/index.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { isRsyncTemporary, maxManifestBytes, maxManifestEntries } from '../../../src/model/manifest.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const DNS = { Running: { domain: ['consul'] }, AfterRestart: {} }

const file = (Path: string, content: string, Executable = false) => ({
  Path,
  Executable,
  Hash: createHash('sha256').update(content).digest('hex'),
})
const unreadable = (Path: string) => ({ Path, Executable: false, Hash: '' })

function machine(t: Test, files: Parameters<typeof temporaryDirectory>[1]) {
  const root = temporaryDirectory(t, files)
  const at = (name: string): string => path.join(root, name)
  return { root, at, reader: new ManifestReader('web1', [at('etc'), at('common/'), at('hosts/Web1')], () => DNS) }
}

void t.test(
  'lists the deployed directories without REVISION and the temporary files of rsync',
  needs('file modes'),
  async t => {
    const large = 'x'.repeat(600_000)
    const { root, at, reader } = machine(t, {
      etc: { 'secret.json': 's' },
      common: {
        'REVISION': 'r',
        '.env.backup': 'e',
        '.a.json5.x7GhQ2': '',
        '.~tmp~': { a: '' },
        '.d.x7GhQ2': { large },
      },
      hosts: { Web1: { REVISION: ' abc\n', b: { 'c.sh': 'c' } }, web2: { 'other.json': '' } },
    })
    fs.chmodSync(at('hosts/Web1/b/c.sh'), 0o755)
    t.strictSame(await reader.read(), {
      Directory: root,
      Host: 'Web1',
      LoadsCommon: true,
      DNS,
      Revision: 'abc',
      Files: [
        file('common/.d.x7GhQ2/large', large),
        file('common/.env.backup', 'e'),
        file('common/REVISION', 'r'),
        file('hosts/Web1/b/c.sh', 'c', true),
      ],
    })
  },
)

void t.test('covers only the directories that the agent loads', async t => {
  const { root, at } = machine(t, { common: { a: '' }, hosts: { web1: { REVISION: '' }, web2: { b: '' } } })
  t.strictSame(
    await new ManifestReader('web1', [path.relative('.', at('hosts/web1')), at('x/common')], () => DNS).read(),
    {
      Directory: root,
      Host: 'web1',
      LoadsCommon: false,
      DNS,
      Revision: '',
      Files: [],
    },
  )
  t.strictSame(await new ManifestReader('web1', [at('common'), at('hosts/web2'), at('web1')], () => DNS).read(), {
    Directory: '',
    Host: '',
    LoadsCommon: false,
    DNS,
    Revision: null,
    Files: [],
  })
})

void t.test('a missing directory has no files and no revision', async t => {
  const { root, reader } = machine(t, {})
  t.strictSame(await reader.read(), {
    Directory: root,
    Host: 'Web1',
    LoadsCommon: true,
    Revision: null,
    Files: [],
    DNS,
  })
})

void t.test('lists links and FIFOs as unreadable, and follows none', needs('POSIX links'), async t => {
  const { at, reader } = machine(t, { etc: { secret: 's', Web1: { REVISION: 's' } }, hosts: { Web1: {} } })
  fs.symlinkSync(at('etc'), at('common'))
  fs.symlinkSync(at('etc'), at('hosts/Web1/directory'))
  for (const name of ['REVISION', 'file']) fs.symlinkSync(at('etc/secret'), at(`hosts/Web1/${name}`))
  execFileSync('mkfifo', [at('hosts/Web1/pipe')])
  t.hasStrict(await reader.read(), {
    Revision: null,
    Files: ['common', 'hosts/Web1/directory', 'hosts/Web1/file', 'hosts/Web1/pipe'].map(unreadable),
  })

  fs.rmSync(at('hosts'), { recursive: true })
  fs.symlinkSync(at('etc'), at('hosts'))
  t.hasStrict(await reader.read(), { Revision: null, Files: ['common', 'hosts/Web1'].map(unreadable) })
})

void t.test('the parent of the directories may be a link', needs('POSIX links'), async t => {
  const { at } = machine(t, { real: { hosts: { web1: { a: 'a' } } } })
  fs.symlinkSync(at('real'), at('link'))
  const { Directory, Files } = await new ManifestReader('web1', [at('link/hosts/web1')], () => DNS).read()
  t.strictSame({ Directory, Files }, { Directory: at('link'), Files: [file('hosts/web1/a', 'a')] })
})

void t.test('lists a directory that cannot be opened as unreadable', async t => {
  const { reader } = machine(t, { common: { a: '' } })
  t.capture(fs.promises, 'opendir', () => Promise.reject(Object.assign(new Error('denied'), { code: 'EACCES' })))
  t.strictSame((await reader.read()).Files, [unreadable('common')])
})

void t.test('rejects a tree beyond a limit, and recovers', async t => {
  const { at, reader } = machine(t, { common: { large: '' } })
  fs.truncateSync(at('common/large'), maxManifestBytes + 1)
  await t.rejects(reader.read(), { code: 'MANIFEST_TOO_LARGE' })
  fs.truncateSync(at('common/large'), 0)
  t.equal((await reader.read()).Files.length, 1)
  for (let i = 0; i < maxManifestEntries; i++) fs.writeFileSync(at(`common/${i}`), '')
  await t.rejects(reader.read(), { code: 'MANIFEST_TOO_LARGE' })
})

void t.test('requests that arrive during a scan share the next one', async t => {
  const { at, reader } = machine(t, { common: {} })
  const { opendir } = fs.promises
  const listing = deferred()
  const resume = deferred()
  const scans = t.capture(fs.promises, 'opendir', async (directory: fs.PathLike) => {
    listing.resolve()
    await resume.promise
    return opendir(directory)
  })
  const first = reader.read()
  await listing.promise
  const later = Array.from({ length: 50 }, () => reader.read())
  resume.resolve()
  await first
  fs.writeFileSync(at('common/new'), '')
  for (const { Files } of new Set(await Promise.all(later))) t.strictSame(Files, [file('common/new', '')])
  t.equal(scans().length, 2)
})

void t.test('a dotfile that ends in a word or a number is no temporary file', async t => {
  for (const name of ['.env.backup', '.htaccess.sample', '.env.Backup', '.env.BACKUP', '.a.sha256', '.a.202401'])
    t.notOk(isRsyncTemporary(`common/${name}`), name)
  for (const name of ['common/.a.sh.Zq81Xb', 'common/b/.~tmp~/c', 'hosts/a/.REVISION.abcdef'])
    t.ok(isRsyncTemporary(name), name)
})
