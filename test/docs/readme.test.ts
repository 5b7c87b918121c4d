import fs from 'node:fs'
import t from 'tap'
import { checkKinds } from '../../src/checks/schema/index.js'
import { validatePaths, validateText } from '../../src/config/index.js'
import { readText } from '../support/read-text.js'

t.test('the example configuration is valid', async t => {
  t.strictSame(validatePaths(['conf.example']).diagnostics, [])
})

t.test('the commented-out settings in the example configuration are valid', async t => {
  const text = readText('conf.example/agent.json5')
  const suggestions = [...text.matchAll(/(?:^ {2}\/\/ {3}.+\n)+/gm)].map(([lines]) => lines.replace(/^ *\/\//gm, ''))
  t.ok(suggestions.length > 5)
  for (const suggestion of suggestions) {
    const { diagnostics } = validateText('conf.example/agent.json5', `{${suggestion}}`, 'json')
    t.strictSame(
      diagnostics.filter(({ code }) => code !== 'missing-file'),
      [],
      suggestion,
    )
  }
})

t.test('docs/services-and-checks.md has an example of every kind of check', async t => {
  const page = fs.readFileSync('docs/services-and-checks.md', 'utf8')
  for (const target of checkKinds.flatMap(kind => kind.targets))
    t.match(page, new RegExp(`\\{ id: .* ${target}: `), target)
})

t.test('muster is MIT-licensed, and all its runtime dependencies have permissive licenses', async t => {
  const { license, dependencies } = JSON.parse(fs.readFileSync('package.json', 'utf8')) as {
    license: string
    dependencies: Record<string, string>
  }
  t.equal(license, 'MIT')
  const free = /^\(?(MIT|ISC|Apache-2\.0|BSD-[23]-Clause|BlueOak-1\.0\.0|0BSD|Python-2\.0)( OR .*)?\)?$/
  const seen = new Set<string>()
  const visit = (name: string): void => {
    if (seen.has(name)) return
    seen.add(name)
    const file = `node_modules/${name}/package.json`
    // An optional dependency for another platform is not installed.
    if (!fs.existsSync(file)) return
    const found = JSON.parse(fs.readFileSync(file, 'utf8')) as {
      license?: string
      dependencies?: Record<string, string>
      optionalDependencies?: Record<string, string>
    }
    t.match(found.license, free, name)
    for (const dependency of Object.keys({ ...found.dependencies, ...found.optionalDependencies })) visit(dependency)
  }
  for (const name of Object.keys(dependencies)) visit(name)
})
