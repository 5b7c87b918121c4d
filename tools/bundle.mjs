// Bundles the program and the tests. Paths are relative to the repository, and src/generated must exist.
import { build } from 'esbuild'
import fs from 'node:fs'
import { licencesOf } from './licences.mjs'
import { buildPage } from './page.mjs'
import { unbundled } from './unbundled.mjs'

/** Packages in the older module format call `require`, which does not exist in a module of the newer format. */
const requireForPackages =
  "import { createRequire as createRequireForPackages } from 'node:module'; "
  + 'const require = createRequireForPackages(import.meta.url)'

/** Writes dist/: the entry point, and chunks that each command loads as it needs them. */
export async function bundleProgram() {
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
    // V8 retains the text of each chunk, at two bytes per character if even a comment has one outside Latin-1. This
    // removes comments. Names stay and lines are short, so that stack traces are readable.
    minifyWhitespace: true,
    lineLimit: 120,
    alias: { 'node:http': './tools/node-http.cjs' },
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
    external: [...unbundled, 'tap', 'playwright-core', 'protobufjs', '@grpc/grpc-js'],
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
