import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { diagnosticLine, validatePaths } from '../../src/config/index.js'

t.test('the example configuration has no errors or warnings', t => {
  const { diagnostics, files, services } = validatePaths(['conf.example'])
  t.strictSame(diagnostics.map(diagnosticLine), [])
  t.ok(files.length >= 4)
  t.ok(services >= 3)
  t.end()
})

t.test('every $schema path in the example configuration points to an existing file', t => {
  for (const name of fs.readdirSync('conf.example').filter(name => name !== 'templates')) {
    const reference = /\$schema"?: ['"]([^'"]+)['"]/.exec(fs.readFileSync(path.join('conf.example', name), 'utf8'))?.[1]
    if (reference !== undefined) t.ok(fs.existsSync(path.join('conf.example', reference)), `${name}: ${reference}`)
  }
  t.end()
})
