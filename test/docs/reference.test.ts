import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { checkKinds, entryKeys, runKeys } from '../../src/checks/schema/index.js'
import { sharedFlags } from '../../src/cli/api/client-settings.js'
import { commands, tasks } from '../../src/cli/commands.js'
import { flagUsage } from '../../src/cli/output/flag-usage.js'
import { similarNames } from '../../src/cli/output/similar-names.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { validateText } from '../../src/config/index.js'
import * as parameters from '../../src/http/parameters.js'
import { endpointAt } from '../../src/http/route.js'
import { allRoutes } from '../../src/http/routes/index.js'
import { Router } from '../../src/http/server/router.js'
import { fencedBlocks } from '../support/shell-document.js'

const folder = 'docs/reference'
const files = fs
  .readdirSync(folder, { recursive: true })
  .map(String)
  .filter(name => name.endsWith('.md'))

interface KeySchema {
  readonly examples?: readonly unknown[]
  readonly properties?: Readonly<Record<string, KeySchema>>
}

const schemaOf = (part: string): KeySchema =>
  JSON.parse(fs.readFileSync(`schemas/${part}.schema.json`, 'utf8')) as KeySchema

t.test('the generated pages in docs/reference are up to date', async t => {
  const { referencePages, handWrittenPages } = (await import(
    pathToFileURL(path.resolve('tools/reference.mjs')).href
  )) as {
    handWrittenPages: readonly string[]
    referencePages: (sources: object) => Promise<Readonly<Record<string, string>>>
  }
  const pages = await referencePages({
    checkKinds,
    entryKeys,
    runKeys,
    commands,
    tasks,
    similarNames,
    sharedFlags,
    flagUsage,
    allRoutes,
    parameters,
    Router,
    endpointAt,
  })
  t.strictSame(files.toSorted(), [...Object.keys(pages), ...handWrittenPages].sort())
  for (const [name, text] of Object.entries(pages))
    t.ok(
      fs.readFileSync(path.join(folder, name), 'utf8') === `${text}\n`,
      `${folder}/${name} is out of date: run "node tools/reference.mjs"`,
    )
})

t.test('every config key appears in the reference or on the page of differences from Consul', async t => {
  const text = ['configuration.md', 'declarations.md', 'consul.md']
    .map(name => fs.readFileSync(path.join(folder, name), 'utf8'))
    .join('')
  for (const part of ['agent', 'service', 'check', 'watch'])
    for (const key of Object.keys(schemaOf(part).properties ?? {}))
      t.ok(text.includes(`\`${key}\``) || text.includes(`\`${part}: ${key}\``), `${key} of ${part}.schema.json`)
})

t.test('the HTTP reference lists exactly the query parameters that the code reads', async t => {
  const sources = fs
    .readdirSync('src/http', { recursive: true })
    .map(name => path.join('src/http', String(name)))
    .filter(name => name.endsWith('.ts') && name !== 'src/http/parameters.ts')
    .map(name => fs.readFileSync(name, 'utf8'))
  const read = sources.flatMap(text =>
    [...text.matchAll(/\bquery\s*\.(?:first|has|all|flag)\(\s*'([^']+)'/g)].map(([, name]) => name),
  )
  const pages = files
    .filter(name => name.startsWith('http'))
    .map(name => fs.readFileSync(path.join(folder, name), 'utf8'))
  const listed = pages.flatMap(text =>
    [...text.matchAll(/^\| parameter \|.*\n.*\n((?:\|.*\n)+)/gm)].flatMap(([, rows = '']) =>
      [...rows.matchAll(/^\| `([^`]+)`/gm)].map(([, name]) => name),
    ),
  )
  // `dc`, `datacenter` and `node`, which forward a request, are described in prose instead of a table.
  t.strictSame([...new Set([...listed, 'dc', 'datacenter', 'node'])].sort(), [...new Set(read)].sort())
})

/** Endpoints without an example: they stop the agent, stream, take seconds, need other servers or return too much. */
const withoutExample = [
  'DELETE /v1/acl/join-token/*',
  'DELETE /v1/operator/machine/*',
  'DELETE /v1/operator/raft/peer',
  'GET /',
  'GET /debug/pprof/goroutine',
  'GET /debug/pprof/heap',
  'GET /debug/pprof/profile',
  'GET /debug/pprof/trace',
  'GET /metrics',
  'GET /v1/agent/config/settings',
  'GET /v1/agent/init',
  'GET /v1/agent/metrics/stream',
  'GET /v1/agent/monitor',
  'GET /v1/agent/stream',
  'GET /v1/internal/acl/copies/policies',
  'GET /v1/internal/acl/copies/roles',
  'GET /v1/internal/acl/copies/tokens',
  'POST /v1/operator/raft/transfer-leader',
  'PUT /v1/agent/enroll',
  'PUT /v1/agent/force-leave/*',
  'PUT /v1/agent/init',
  'PUT /v1/agent/leave',
  'PUT /v1/agent/stop',
]

t.test('every endpoint in the HTTP reference has an example, unless it is explicitly exempt', async t => {
  const sections = files
    .filter(name => name.startsWith('http/'))
    .flatMap(name => fs.readFileSync(path.join(folder, name), 'utf8').split(/^## /m).slice(1))
  const bare = sections.filter(text => !/```|The response has the same fields/.test(text)).map(text => /`([^`]+)`/.exec(text)?.[1] ?? '')
  t.strictSame(bare.sort(), withoutExample, 'test/conformance/cases/examples.json has the examples')
})

/** Returns the diagnostics, except those that depend on the machine or on settings outside the example. */
const diagnosticsOf = (name: string, text: string): readonly string[] =>
  validateText(name, text, 'json')
    .diagnostics.filter(({ code }) => !['scripts-disabled', 'missing-file'].includes(code))
    .map(({ code, message }) => `${code}: ${message}`)

t.test('every json5 example in the reference is a valid configuration', async t => {
  for (const name of files)
    for (const { text, line } of fencedBlocks(fs.readFileSync(path.join(folder, name), 'utf8'), 'json5'))
      t.strictSame(diagnosticsOf(name, text), [], `${name}:${line}`)
})

/** Returns a key's first example, or else the examples of all its nested keys, because some require each other. */
function exampleOf({ examples, properties = {} }: KeySchema): unknown {
  if (examples !== undefined) return examples[0]
  const below = Object.entries(properties).flatMap(([key, schema]) => {
    const example = exampleOf(schema)
    return example === undefined ? [] : [[key, example] as const]
  })
  return below.length === 0 ? undefined : Object.fromEntries(below)
}

t.test('every example value in the agent and service schemas is valid', async t => {
  const examplesOf = (part: string): readonly object[] => {
    return Object.entries(schemaOf(part).properties ?? {}).flatMap(([key, schema]) => {
      const example = exampleOf(schema)
      return example === undefined ? [] : [{ [key]: example }]
    })
  }
  const written = [
    ...examplesOf('agent'),
    ...examplesOf('service').map(keys => ({ service: { name: 'web', ...keys } })),
  ]
  t.ok(written.length > 40)
  for (const one of written) t.strictSame(diagnosticsOf('example.json', JSON.stringify(one)), [], JSON.stringify(one))
})

/** Splits a shell line into its muster commands, each as words with their quotes. */
const commandsOf = (line: string): readonly (readonly string[])[] =>
  line
    .split(/ [|&] |[()]/)
    .map(command => command.match(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g) ?? [])
    .filter(([program]) => program === 'muster')

t.test('every example in the CLI help has a valid command and valid flags', async t => {
  for (const { load } of commands)
    for (const [line] of (await load()).command.examples) {
      const found = commandsOf(line)
      t.ok(found.length > 0, line)
      for (const [, ...words] of found) {
        const entry = commands
          .filter(({ name, isGroupDefault }) =>
            [name, ...(isGroupDefault === true ? [name.split(' ')[0]] : [])].some(known =>
              `${words.join(' ')} `.startsWith(`${known} `),
            ),
          )
          .sort((a, b) => b.name.length - a.name.length)[0]
        if (entry === undefined) {
          t.fail(`${line}: there is no such command`)
          continue
        }
        const { command } = await entry.load()
        const rest = words.slice(words.join(' ').startsWith(entry.name) ? entry.name.split(' ').length : 1)
        t.doesNotThrow(() => parseFlags(command.flags, rest, command.interspersed), line)
      }
    }
})
