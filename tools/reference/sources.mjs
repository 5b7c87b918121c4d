// Loads the tables in src/ from which docs/reference is generated.
import { build } from 'esbuild'
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'

/** The modules and exports to load. The reference test passes in the same exports from its own build. */
const sources = `
export { checkKinds, entryKeys, runKeys } from './src/checks/schema/index.js'
export { commands, tasks } from './src/cli/commands.js'
export { similarNames } from './src/cli/output/similar-names.js'
export { sharedFlags } from './src/cli/api/client-settings.js'
export { Router } from './src/http/server/router.js'
export { endpointAt } from './src/http/route.js'
export { allRoutes } from './src/http/routes/index.js'
export * as parameters from './src/http/parameters.js'
export { flagUsage } from './src/cli/output/flag-usage.js'
`

/** Loads the tables. The temporary module must be inside the repository, so that it can resolve node_modules. */
export async function loadSources(root) {
  const folder = fs.mkdtempSync(path.join(root, 'node_modules/.reference-'))
  try {
    const outfile = path.join(folder, 'sources.mjs')
    await build({
      stdin: { contents: sources, resolveDir: root, loader: 'ts' },
      outfile,
      bundle: true,
      packages: 'external',
      format: 'esm',
      platform: 'node',
      target: 'node20.19',
      logLevel: 'warning',
    })
    return await import(pathToFileURL(outfile).href)
  } finally {
    fs.rmSync(folder, { recursive: true })
  }
}
