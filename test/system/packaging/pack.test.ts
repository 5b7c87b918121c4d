import t from 'tap'
import { withoutNodeOptions } from '../../support/agent-process.js'
import { run } from '../../support/run.js'
import { importTool } from './node-builds.js'

const { linkedFiles } = (await importTool('tools/package/documentation.mjs')) as {
  linkedFiles: (file: string) => string[]
}

t.test('the npm package contains the program and its docs, but no sources, tests or tools', async t => {
  // Ignore scripts, which would rebuild dist/.
  const { code, out, err } = await run(
    ...withoutNodeOptions('npm', ['pack', '--dry-run', '--json', '--ignore-scripts']),
  )
  t.equal(code, 0, err)
  const [packed] = JSON.parse(out) as [{ readonly name: string; readonly files: readonly { readonly path: string }[] }]
  t.equal(packed.name, 'muster-sd')
  const files = packed.files.map(file => file.path)
  for (const file of [
    'dist/muster.js',
    'dist/THIRD-PARTY-LICENSES.txt',
    'schemas/agent.schema.json',
    'schemas/muster.schema.json',
    'README.md',
    'LICENSE',
  ])
    t.ok(files.includes(file), file)
  t.strictSame(
    files.filter(
      file => /^(src|test|bench|tools|node_modules|dist\/compiled)\//.test(file) && !file.endsWith('/README.md'),
    ),
    ['bench/results.md'],
  )
  const linked = files.filter(file => file.endsWith('.md')).flatMap(linkedFiles)
  t.ok(linked.includes('monitoring/alerts.yml'))
  const isPacked = (target: string) => files.some(file => file === target || file.startsWith(`${target}/`))
  t.strictSame(
    linked.filter(target => !isPacked(target)),
    [],
    'no link is dead',
  )
})
