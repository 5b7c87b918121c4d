import path from 'node:path'
import t from 'tap'
import { parseDocument, type ConfigFormat } from '../../../src/config/read/syntax/index.js'
import { singleBackslashes } from '../../../src/config/read/syntax/single-backslashes.js'

const { raw } = String
const fileWith = (format: ConfigFormat, value: string): string =>
  format === 'json' ? `{a: "${value}"}` : `a = "${value}"`
const columns = (format: ConfigFormat, text: string): unknown[] =>
  parseDocument('f', text, format).diagnostics.map(({ code, at }) => (code === 'single-backslash' ? at?.column : code))

for (const format of ['json', 'hcl'] as const) {
  t.test(`a Windows path with a single backslash is reported at that backslash in ${format}`, async t => {
    for (const [before, after] of [
      ['C:', raw`\temp\new`],
      ['run -in=d:', raw`\bin`],
      [raw`C:\\Program Files (x86)`, raw`\tool`],
      [raw`C:\\Jos\u00e9`, raw`\temp`],
      ['..', raw`\templates`],
      [raw`\\server`, raw`\files`],
    ] as const)
      t.strictSame(columns(format, fileWith(format, before + after)), [6 + before.length], before + after)
  })

  t.test(`intended escapes are not reported in ${format}`, async t => {
    for (const value of [
      raw`C:\\temp\\new\\`,
      'C:/temp',
      raw`\\\\server\\files`,
      raw`a:\n  b:\t1`,
      raw`hosts:\nweb`,
      raw`%s:\ndone`,
      raw`/etc/a\n/etc/b\nend`,
      raw`log C:\\a.log\nport 80`,
      raw`||\nnext \"x\"`,
      raw`\\d+\n`,
      raw`C:\\Users\\Jos\u00e9`,
      raw`\\\u0024`,
      raw`to:\u00e9 a:\u003cb`,
    ])
      t.strictSame(columns(format, fileWith(format, value)), [], value)
  })

  t.test(`an invalid escape in ${format} has the same hint`, async t => {
    t.match(parseDocument('f', fileWith(format, 'C:\\users'), format).diagnostics, [
      { code: 'syntax', hint: raw`write \\ for a backslash, or use / in a path` },
    ])
  })
}

t.test('a backslash that JSON5 drops is reported in any string', async t => {
  t.strictSame(columns('json', raw`{a: 'certs\ca.pem', b: "\d+"}`), [11, 25])
})

t.test('an escape with eight digits is intended in HCL, but loses its backslash in JSON5', async t => {
  const value = raw`C:\\a\U0001F600`
  t.strictSame([columns('hcl', fileWith('hcl', value)), columns('json', fileWith('json', value))], [[], [11]])
})

t.test('comments, heredocs and HCL references may hold single backslashes', async t => {
  t.strictSame(columns('json', '{/* "C:\\temp" */} // "C:\\temp"'), [])
  t.strictSame(columns('hcl', '# "C:\\temp"\na = <<E\n"C:\\temp"\nE\nb = "${file:C:\\temp}"'), [])
})

t.test('a single backslash is an error on Windows and a warning elsewhere', async t => {
  const severities = [path.win32, path.posix].map(
    ({ sep }) => singleBackslashes('f', raw`{a: "C:\muster"}`, 'json', sep)[0]?.severity,
  )
  t.strictSame(severities, ['error', 'warning'])
})
