#!/usr/bin/env node
// Generates docs/reference from the CLI help, schemas/, src/http/routes, the metrics in src/ and the notes on
// differences from Consul. test/docs/reference.test.ts fails if a page is out of date.
//   node tools/reference.mjs
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { schemaNames } from './generate.mjs'
import { commandLinePage } from './reference/command-line.mjs'
import { configurationPage, declarationsPage } from './reference/configuration.mjs'
import { consulPage } from './reference/consul.mjs'
import { endpointsOf, httpPages } from './reference/http-api.mjs'
import { metricsPage } from './reference/metrics.mjs'
import { loadSources } from './reference/sources.mjs'

const root = path.join(path.dirname(fileURLToPath(import.meta.url)), '..')

const readJson = file => JSON.parse(fs.readFileSync(path.join(root, file), 'utf8'))

/** A stub for any dependency that routes access while they are listed. */
const anything = new Proxy(() => undefined, {
  get: (_, name) => (name === Symbol.toPrimitive ? () => 0 : anything),
  apply: () => anything,
})

/** Finds the endpoint at a path as the agent does. */
function finderOf(routes, { Router, endpointAt }) {
  const router = new Router(routes)
  return path => {
    const { route } = router.locate(path)
    return route && endpointAt(route, path).endpoint
  }
}

const recordings = 'test/conformance/cases'

/** Returns the recorded requests and responses: the documentation examples, and all others. */
function recorded() {
  const stepsOf = file => readJson(path.join(recordings, file)).steps
  const others = fs.readdirSync(path.join(root, recordings)).filter(file => file !== 'examples.json')
  return { examples: stepsOf('examples.json'), recordings: others.flatMap(stepsOf) }
}

/** The pages of docs/reference that are not generated. */
export const handWrittenPages = [
  'access-control.md',
  'change-log.md',
  'deploy.md',
  'fleet-status.md',
  'checks.md',
  'connections.md',
  'containers.md',
  'data-directory.md',
  'declared-data.md',
  'dns.md',
  'failure-handling.md',
  'key-derivation.md',
  'limits.md',
  'masking.md',
  'membership.md',
  'migration.md',
  'platforms.md',
  'ports.md',
  'problems.md',
  'reloading.md',
  'stream.md',
  'suspicious-values.md',
  'systemd.md',
  'templates.md',
  'tls.md',
  'windows-and-macos.md',
]

/** Returns the generated pages by their path under docs/reference, given the result of `loadSources`. */
export async function referencePages(sources) {
  const { commands, sharedFlags, flagUsage, checkKinds, entryKeys, runKeys, allRoutes, parameters } = sources
  const loaded = await Promise.all(
    commands.map(async ({ name, summary, load }) => ({ name, summary, command: (await load()).command })),
  )
  const schemas = Object.fromEntries(schemaNames.map(part => [part, readJson(`schemas/${part}.schema.json`)]))
  const routes = allRoutes(anything)
  return {
    'configuration.md': configurationPage(schemas.agent),
    'declarations.md': declarationsPage({ schemas, checkKinds, entryKeys, runKeys }),
    ...httpPages({ routes, parameters, ...recorded(), endpointAt: finderOf(routes, sources) }),
    'command-line.md': commandLinePage({ ...sources, commands: loaded, shared: sharedFlags, usageOf: flagUsage }),
    'metrics.md': metricsPage(path.join(root, 'src')),
    'consul.md': consulPage({ endpoints: endpointsOf(routes), commands, schemas }),
  }
}

if (process.argv[1] !== undefined && path.resolve(process.argv[1]) === fileURLToPath(import.meta.url)) {
  const folder = path.join(root, 'docs/reference')
  const pages = await referencePages(await loadSources(root))
  for (const name of fs.readdirSync(folder))
    if (!handWrittenPages.includes(name)) fs.rmSync(path.join(folder, name), { recursive: true })
  for (const [name, text] of Object.entries(pages)) {
    fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true })
    fs.writeFileSync(path.join(folder, name), `${text}\n`)
  }
}
