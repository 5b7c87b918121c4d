// Bundles the program and the tests. Paths are relative to the repository, and src/generated must exist.
import { build } from 'esbuild'
import fs from 'node:fs'
import path from 'node:path'
import { build as rolldown } from 'rolldown'
import { licencesOf } from './licences.mjs'
import { buildPage } from './page.mjs'
import { unbundled } from './unbundled.mjs'

/** Packages in the older module format call `require`, which does not exist in a module of the newer format. */
const requireForPackages =
  "import { createRequire as createRequireForPackages } from 'node:module'; "
  + 'const require = createRequireForPackages(import.meta.url)'

/**
 * V8 retains the text of each chunk, at two bytes per character if even a comment has one outside Latin-1. This removes
 * comments and white space. Names stay and lines are short, so that stack traces are readable.
 */
const compact = entryPoints =>
  build({
    entryPoints,
    outdir: 'dist',
    allowOverwrite: true,
    platform: 'node',
    minifyWhitespace: true,
    lineLimit: 120,
    legalComments: 'none',
    sourcemap: 'linked',
    sourcesContent: false,
    logLevel: 'warning',
  })

/**
 * Opening a file costs more than parsing a small helper, so two chunks combine what most commands use. Each has the
 * matching files and their imports, except those that the other one has already.
 */
const sharedChunks = [
  { name: 'main', test: /src.main\.ts$/ },
  {
    name: 'client',
    test: /src.(cli.api.client|cli.output.(format|table|report-empty)|api-client.(kv|hidden-results))\.ts$/,
  },
]

/** Writes dist/: the entry point, and chunks that each command loads as it needs them. */
export async function bundleProgram() {
  fs.rmSync('dist', { recursive: true, force: true })
  const { output } = await rolldown({
    input: { muster: 'src/launch.ts' },
    platform: 'node',
    external: unbundled,
    transform: { target: 'node20.19' },
    // Unlike esbuild, Rolldown then leaves out of a command what an index file exports for other commands.
    treeshake: { moduleSideEffects: (id, isExternal) => !isExternal && /node_modules|src.main\.ts$/.test(id) },
    output: {
      dir: 'dist',
      chunkFileNames: 'chunks/[name]-[hash].js',
      // Node.js loads CommonJS faster, and an `import` of a built-in module would load all of its lazy exports.
      format: 'cjs',
      strict: true,
      codeSplitting: { groups: sharedChunks },
      dynamicImportInCjs: false,
      sourcemap: true,
      sourcemapExcludeSources: true,
    },
    // Index files have cycles, which only prevents the merging of some chunks.
    checks: { ineffectiveChunkOptimization: false, bundlerTimings: false },
  })
  fs.writeFileSync('dist/package.json', JSON.stringify({ type: 'commonjs' }))
  await compact(output.filter(({ type }) => type === 'chunk').map(({ fileName }) => `dist/${fileName}`))
  fs.chmodSync('dist/muster.js', 0o755)
  const page = await buildPage()
  const modules = output.flatMap(chunk => chunk.moduleIds ?? []).map(id => path.relative('.', id).replaceAll('\\', '/'))
  const inputs = { ...Object.fromEntries(modules.map(name => [name, {}])), ...page.inputs }
  fs.writeFileSync('dist/THIRD-PARTY-LICENSES.txt', licencesOf({ inputs }))
}

/**
 * Writes build/: a module for each of these files in test/ and bench/, and their shared chunks. Loading the sources file
 * by file would cost each test process half a second more.
 */
export async function bundleTests(entryPoints) {
  fs.rmSync('build', { recursive: true, force: true })
  await build({
    entryPoints: [...new Set(entryPoints)],
    outdir: 'build',
    outbase: '.',
    chunkNames: 'chunks/[name]-[hash]',
    bundle: true,
    splitting: true,
    // `npm run coverage` would count removed code as covered.
    treeShaking: false,
    // These packages load their own files at run time.
    external: [
      ...unbundled,
      'tap',
      'playwright-core',
      'protobufjs',
      '@grpc/grpc-js',
      'vscode-json-languageservice',
      'msw',
      'nock',
    ],
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    banner: { js: requireForPackages },
    // Node.js reads the source map of every module that it loads, so the maps omit the sources.
    sourcemap: 'linked',
    sourcesContent: false,
    logLevel: 'warning',
  })
}
