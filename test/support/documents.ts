import fs from 'node:fs'
import path from 'node:path'
import { readText } from './read-text.js'

/** Every documentation page, with its path from the repository root and its text. */
export const documents: readonly { readonly name: string; readonly text: string }[] = [
  ...['README.md', 'CONTRIBUTING.md', 'SECURITY.md', 'CHANGELOG.md', 'client/README.md', 'test/README.md'],
  'src/cluster/README.md',
  ...fs
    .readdirSync('docs', { recursive: true })
    .map(name => path.join('docs', String(name)))
    .filter(name => name.endsWith('.md')),
].map(name => ({ name, text: readText(name) }))

/** test/docs/recipes.test.ts runs each section of this page on an agent of its own. */
export const recipesPage = 'docs/recipes.md'

/** The sections of the manual that the tests run from top to bottom, as file and heading. */
export const tutorials = {
  quickStart: ['README.md', 'Quick start'],
  firstService: ['docs/getting-started.md', 'Run your first service'],
  nodeServices: ['docs/nodejs-services.md', 'Build and run the services'],
  loadBalancer: ['docs/load-balancer.md', 'Run HAProxy from the catalog'],
  cluster: ['docs/try-a-cluster.md', 'Start a cluster and break it'],
  declaredData: ['docs/declared-data.md', 'Try it'],
  keys: ['docs/kv.md', 'Work with keys'],
  election: ['docs/locks.md', 'Elect a leader'],
  queries: ['docs/prepared-queries.md', 'Create and run a query'],
  acls: ['docs/acls.md', 'Tokens and policies'],
  testAgent: ['docs/operations.md', 'Start an agent for a test or a CI job'],
  migration: ['docs/coming-from-consul.md', 'Migrate a cluster'],
} as const
