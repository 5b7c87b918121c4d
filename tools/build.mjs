#!/usr/bin/env node
// Builds muster: schemas -> src/generated, then src -> dist (one bundle with chunks a command can load on its own).
//   node tools/build.mjs              dist/
//   node tools/build.mjs --tests      build/, which is what tests and benchmarks run; and dist/
//   node tools/build.mjs --unit       build/ only: unit tests do not need dist/
//   node tools/build.mjs --generate   src/generated only
import { build } from 'esbuild'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { generate } from './generate.mjs'
import { licencesOf } from './licences.mjs'
import { buildPage } from './page.mjs'
import { unbundled } from './unbundled.mjs'

/** Packages in the older module format call `require`, which does not exist in a module of the newer format. */
const requireForPackages =
  "import { createRequire as createRequireForPackages } from 'node:module'; "
  + 'const require = createRequireForPackages(import.meta.url)'

/** What test files import as tap: the test that tools/test/run-files.mjs has begun for the file. */
const tapOfFile = `import top from '@tapjs/bundle'
export * from '@tapjs/bundle'
export { top, ofFile as default }
let ofFile = top
export const giveTestsTo = test => {
  ofFile = test
}
`

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

await generate()
if (!process.argv.includes('--generate')) {
  if (!process.argv.includes('--unit')) await bundle()
  if (process.argv.includes('--tests') || process.argv.includes('--unit')) await bundleTests()
}

/** Writes dist/: the entry point, and chunks that each command loads as it needs them. */
async function bundle() {
  fs.rmSync('dist', { recursive: true, force: true })
  const { metafile } = await build({
    entryPoints: { muster: 'src/launch.ts' },
    outdir: 'dist',
    chunkNames: 'chunks/[name]-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    external: unbundled,
    banner: { js: requireForPackages },
    legalComments: 'none',
    sourcemap: 'linked',
    sourcesContent: false,
    metafile: true,
    logLevel: 'warning',
  })
  fs.writeFileSync('dist/package.json', JSON.stringify({ type: 'module' }))
  fs.chmodSync('dist/muster.js', 0o755)
  const page = await buildPage()
  const inputs = { ...metafile.inputs, ...page.inputs }
  fs.writeFileSync('dist/THIRD-PARTY-LICENSES.txt', licencesOf({ inputs }))
}

/**
 * Writes build/: every file of test and bench as a module beside chunks that they share, since a process that loads what
 * it tests file by file computes half a second longer.
 */
async function bundleTests() {
  fs.rmSync('build', { recursive: true, force: true })
  const entryPoints = ['test', 'bench'].flatMap(folder =>
    fs
      .readdirSync(folder, { recursive: true })
      .map(name => path.join(folder, String(name)))
      .filter(name => name.endsWith('.ts') && !name.endsWith('.d.ts') && !name.startsWith('test/fixtures')),
  )
  await build({
    entryPoints,
    outdir: 'build',
    outbase: '.',
    chunkNames: 'chunks/[name]-[hash]',
    bundle: true,
    splitting: true,
    // What nobody calls would count as reached by `npm run coverage` if it were left out.
    treeShaking: false,
    // tap is the one below build/; the others find files of theirs at run time.
    external: [...unbundled, 'tap', 'playwright-core', 'protobufjs', '@grpc/grpc-js'],
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    banner: { js: requireForPackages },
    // Node.js reads the map of every module that it loads: with the sources in them that took a sixth of a test's start.
    sourcemap: 'linked',
    sourcesContent: false,
    logLevel: 'warning',
  })
  await bundleTap()
}

/**
 * Writes the package tap as one file below build/, where test files find it first: its 150 files cost every test file
 * 0.13 s of CPU. The file stands in a package whose name begins with @tapjs, because tap leaves the frames of those
 * packages out of the stack traces that it shows.
 */
async function bundleTap() {
  const code = "export * from 'tap'\nexport { default } from 'tap'\n"
  await build({
    stdin: { contents: code, resolveDir: '.' },
    outfile: 'build/node_modules/@tapjs/bundle/index.js',
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    alias: { 'async-hook-domain': './tools/test/error-domain.mjs' },
    banner: { js: requireForPackages },
    logLevel: 'warning',
  })
  fs.mkdirSync('build/node_modules/tap')
  fs.writeFileSync('build/node_modules/tap/index.js', tapOfFile)
  for (const name of ['tap', '@tapjs/bundle'])
    fs.writeFileSync(
      `build/node_modules/${name}/package.json`,
      JSON.stringify({ name, type: 'module', exports: './index.js' }),
    )
}
