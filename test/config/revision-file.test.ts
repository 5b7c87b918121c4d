import fs from 'node:fs'
import t from 'tap'
import { findings, openConf } from './support.js'
import { loadAtOnce } from './at-once.js'

t.test('REVISION is one trimmed line, and is never configuration', async t => {
  const conf = openConf(t, { 'web.json': { service: { name: 'web' } } }, ['-dev'], { format: 'json' })
  conf.load()
  const warning = ['REVISION:1:1 warning skipped-file']
  const table = [
    ['4f2a91c\n', '4f2a91c', []],
    ['\ufeff v1.2 (hotfix) \r\n\r\n', 'v1.2 (hotfix)', []],
    [Buffer.from('\ufeffabc\r\n', 'utf16le'), 'abc', []],
    ['{"service": {"name": "x"}}', '{"service": {"name": "x"}}', []],
    ['', '', []],
    ['a\nb', '', warning],
    ['a\u001b[2J', '', warning],
    ['x'.repeat(129), '', warning],
    ['x'.repeat(9999), '', warning],
  ] as const
  for (const [content, revision, diagnostics] of table) {
    fs.writeFileSync(conf.path('REVISION'), content)
    // The second load of each content is incremental.
    for (const load of [1, 2].map(() => conf.onEvent(['REVISION'])))
      t.strictSame([load.revisionFiles[0]?.revision, findings(load), load.files.length], [revision, diagnostics, 1])
  }
})

t.test('a new revision is loaded together with the edits whose events were lost', async t => {
  const conf = openConf(t, { 'a.json': { service: { name: 'a' } }, 'c.json': {} }, ['-dev'])
  conf.load()
  conf.write('a.json', { service: { name: 'edited' } })
  conf.write('REVISION', 'aaa')
  t.strictSame(conf.source.listDifferences(), [conf.path('REVISION')], 'polling finds it')
  conf.write('b.json', { service: { name: 'added' } })
  t.strictSame(
    loadAtOnce(conf.source, { cause: 'timer', now: 0 }).revisionFiles,
    [],
    'a load that reads no file does not read it',
  )
  t.strictSame([...conf.change({ 'c.json': {} }).declared.services.keys()].sort(), ['added', 'edited'])
  t.strictSame(conf.source.listDifferences(), [])
  t.strictSame(conf.change({ REVISION: undefined }).revisionFiles, [])
})
