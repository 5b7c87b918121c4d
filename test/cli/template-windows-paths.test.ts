import path from 'node:path'
import t from 'tap'
import { splitTemplateFlag } from '../../src/cli/template/settings.js'
import { completeTemplate } from '../../src/config/complete/complete-template.js'
import { compileTemplate } from '../../src/consumers/template/compile.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

t.test('-template leaves drive letters in their paths only on Windows', async t => {
  for (const parts of [
    ['C:\\my in.ctmpl', 'd:/out.conf', 'C:\\reload.cmd'],
    ['in', 'C:\\out'],
    ['in.tpl', '\\out'],
    ['a', 'b', 'c'],
  ])
    t.strictSame(splitTemplateFlag(parts.join(':'), path.win32.sep), parts)
  t.strictSame(splitTemplateFlag('a:/b:c', path.posix.sep), ['a', '/b', 'c'])
})

t.test('a UTF-16 template is compiled as UTF-8', async t => {
  const source = path.join(temporaryDirectory(t, { in: Buffer.from('\ufeff{{ 1 }} é\r\n', 'utf16le') }), 'in')
  const { definition } = completeTemplate({ source, destination: 'out' })
  const compiled = definition && compileTemplate({ definition, origin: { file: 'f', line: 1, column: 1 } })
  t.hasStrict(compiled, { bytes: '{{ 1 }} \xc3\xa9\r\n' })
})
