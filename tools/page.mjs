// Builds the web UI from src/ui into dist/ui. File names contain a content hash, and each file has a precompressed
// copy, so that the agent only has to serve them.
import { build } from 'esbuild'
import fs from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'

const source = 'src/ui'
const target = 'dist/ui'

/** Builds the web UI and resolves with esbuild's list of inputs. */
export async function buildPage() {
  const { metafile } = await build({
    entryPoints: { page: `${source}/main.tsx`, style: `${source}/style/all.css`, icon: `${source}/icon.svg` },
    outdir: target,
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    tsconfig: `${source}/tsconfig.json`,
    loader: { '.svg': 'copy' },
    entryNames: '[name]-[hash]',
    legalComments: 'none',
    metafile: true,
    logLevel: 'warning',
  })
  const built = ending => {
    const name = Object.keys(metafile.outputs).find(output => output.endsWith(ending))
    if (name === undefined) throw new Error(`the build of the page has made no ${ending} file`)
    return path.basename(name)
  }
  const index = fs
    .readFileSync(`${source}/index.html`, 'utf8')
    .replace('ICON', built('.svg'))
    .replace('STYLE', built('.css'))
    .replace('SCRIPT', built('.js'))
  fs.writeFileSync(`${target}/index.html`, index)
  for (const name of fs.readdirSync(target)) {
    // Not precompressed, because the agent inserts the UI's path depth into this file.
    if (name === 'index.html') continue
    fs.writeFileSync(`${target}/${name}.gz`, gzipSync(fs.readFileSync(`${target}/${name}`), { level: 9 }))
  }
  return metafile
}
