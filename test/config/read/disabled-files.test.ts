import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { validatePaths } from '../../../src/config/index.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('a file that ends in .disabled is skipped without a warning', async t => {
  const conf = temporaryDirectory(t)
  for (const name of ['a.json', 'b.json.disabled', 'c.json.off'])
    fs.writeFileSync(path.join(conf, name), '{"service": {"name": "web"}}')
  const { diagnostics } = validatePaths([conf])
  t.equal(diagnostics.length, 1)
  t.match(diagnostics, [{ message: /c\.json\.off is not read/, hint: /\.disabled/ }])
})
