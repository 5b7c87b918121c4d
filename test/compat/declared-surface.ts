import fs from 'node:fs'
import path from 'node:path'
import { commands } from '../../src/cli/commands.js'
import type { RouteDeps } from '../../src/http/deps.js'
import { methods } from '../../src/http/route.js'
import { allRoutes } from '../../src/http/routes/index.js'
import { protocolRange } from '../../src/cluster/rpc/protocol.js'
import { problemSeverities } from '../../src/lib/problem.js'
import { settingsWith } from '../http/support/settings.js'

/** The part of the public surface that the source declares, one line per item. */
export async function declaredSurface(): Promise<readonly string[]> {
  return [
    ...(await commandLines()),
    ...configLines(),
    ...routeLines(),
    ...clusterLines(),
    ...metricLines(),
    ...Object.keys(problemSeverities).map(code => `problem ${code}`),
    ...exportLines(),
  ]
}

async function commandLines(): Promise<readonly string[]> {
  const lines = commands.map(async ({ name, load }) => {
    const { flags, exits = [], rejectsArguments } = (await load()).command
    return [
      `command ${name}`,
      ...(rejectsArguments === undefined ? [`command ${name}: accepts arguments`] : []),
      ...flags.flatMap(flag => [flag.name, ...(flag.aliases ?? [])].map(one => `flag ${name} -${one} ${flag.type}`)),
      ...exits.map(([code]) => `exit ${name}: ${code}`),
    ]
  })
  return (await Promise.all(lines)).flat()
}

interface Schema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly enum?: readonly unknown[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
}

function configLines(): readonly string[] {
  const read = (file: string) => JSON.parse(fs.readFileSync(path.join('schemas', file), 'utf8')) as Schema
  const walk = (node: Schema, key: string, root: Schema): readonly string[] => {
    // Keys in other schema files are listed under those files.
    const pointer = node.$ref?.startsWith('#/') === true ? node.$ref.slice(2).split('/') : undefined
    const target = pointer?.reduce((part, name) => (part as Record<string, Schema>)[name] ?? {}, root)
    return [
      `config ${key}`,
      ...[node.type ?? []].flat().map(type => `config ${key} ${type}`),
      ...(node.enum ?? []).map(value => `config ${key} = ${JSON.stringify(value)}`),
      ...[target ?? [], node.anyOf ?? [], node.oneOf ?? []].flat().flatMap(other => walk(other, key, root)),
      ...Object.entries(node.properties ?? {}).flatMap(([name, child]) => walk(child, `${key}.${name}`, root)),
      ...(node.items === undefined ? [] : walk(node.items, `${key}[]`, root)),
    ]
  }
  // The schema for editors is generated from the others, and has no keys of its own.
  const files = fs.readdirSync('schemas').filter(file => file !== 'muster.schema.json')
  return files.flatMap(file => walk(read(file), file.replace(/\..*/, ''), read(file)))
}

/** Every endpoint of the route table, by its path. */
export const endpoints = () =>
  allRoutes({ settings: () => settingsWith() } as RouteDeps).flatMap(route => [
    [route.path, route] as const,
    ...Object.entries(route.suffixes ?? {}).map(([ending, endpoint]) => [route.path + ending, endpoint] as const),
  ])

const routeLines = (): readonly string[] =>
  endpoints().flatMap(([route, endpoint]) =>
    methods.flatMap(method => {
      const operation = endpoint[method]
      const parameters = Object.keys(operation?.parameters ?? {}).map(name => ` ?${name}`)
      return operation === undefined ? [] : ['', ...parameters].map(rest => `route ${method} ${route}${rest}`)
    }),
  )

/** The first groups of a pattern in the source below some folders. */
const inSource = (folders: readonly string[], pattern: RegExp): readonly string[] =>
  folders
    .flatMap(folder => fs.readdirSync(folder, { recursive: true }).map(name => path.join(folder, String(name))))
    .filter(file => file.endsWith('.ts'))
    .flatMap(file => [...fs.readFileSync(file, 'utf8').matchAll(pattern)].map(([, found = '']) => found))

function clusterLines(): readonly string[] {
  const [lowest = 0, highest = 0] = protocolRange.split('-').map(Number)
  const calls = inSource(['src/cluster', 'src/app/roles'], /'((?!application\/)(?:\/rpc|[a-z]+)\/[a-z-]+)'/g)
  return [
    ...Array.from({ length: highest - lowest + 1 }, (_, at) => `protocol ${lowest + at}`),
    ...calls.map(name => `call ${name}`),
  ]
}

const metricLines = (): readonly string[] =>
  inSource(['src'], /\.((?:counter|gauges?|distribution)\(\s*'[\w.]+)'/g).map(
    found => `metric ${found.replace(/\(\s*'/, ' ')}`,
  )

/** The names that the client package exports, with the public members of its classes and interfaces. */
function exportLines(): readonly string[] {
  const read = (name: string) => fs.readFileSync(`client/src/${name}.ts`, 'utf8')
  const membersOf = (file: string, name: string): readonly string[] => {
    const [body = ''] = new RegExp(`^export (?:class|interface) ${name}\\b[^]*?^}`, 'm').exec(read(file)) ?? []
    const members = body.matchAll(/^ {2}(?:(?:readonly|override|async|get) )*\*?(\w+|\[Symbol\.\w+\])[?(<:]/gm)
    return [...members].map(([, member]) => `${name}.${member}`)
  }
  return [...`${read('index')}${read('testing')}`.matchAll(/^export (?:type )?{([^}]*)} from '\.\/(.*)\.js'/gm)]
    .flatMap(([, names = '', file = '']) =>
      (names.match(/\b(?!type\b)\w+/g) ?? []).flatMap(name => [name, ...membersOf(file, name)]),
    )
    .map(name => `export ${name}`)
}
