// Names definitions so loosely that the same thing has the same name on every host, and finds the files that they use.
import path from 'node:path'
import { startsProgram } from '../../checks/schema/index.js'
import {
  allChecks,
  formValues,
  leavesOf,
  wordsOf,
  type CheckDefinition,
  type ConfigVersion,
  type Declared,
  type DeclaredWatch,
  type PlanTarget,
  type ServiceDefinition,
} from '../../config/index.js'

/** The one name of all keys, queries, external nodes and ACL objects. */
export const declaredData = 'declared data'

export const hostName = (host: string): string => `host ${host.toLowerCase()}`

export const serviceName = ({ name }: Pick<ServiceDefinition, 'name'>): string => `service ${name.toLowerCase()}`

export const isServiceName = (name: string): boolean => name.startsWith('service ')

/** A check of a service counts as that service. If no file declares the service, only its ID is known. */
export const checkName = ({ id, serviceId }: CheckDefinition, { services }: Declared): string =>
  serviceId === '' ? `check ${id}` : serviceName(services.get(serviceId)?.definition ?? { name: serviceId })

export const watchName = ({ written: { type, key, prefix, service, name } }: DeclaredWatch): string =>
  ['watch', type, key, prefix, service, name].filter(word => typeof word === 'string').join(' ')

/** `file common/check.sh`, or with a star in place of the host's name. */
export function fileName(file: string, { after: { root, paths } }: PlanTarget): string {
  const own = path.relative(root, paths.at(-1) ?? root)
  const normal = path.normalize(file)
  const name = normal.startsWith(own + path.sep) ? path.join(own, '..', '*', normal.slice(own.length)) : normal
  return `file ${name.replaceAll(path.sep, '/')}`
}

export interface Definition {
  readonly name: string
  /** The names of the files that it mentions, without directories, which differ between a checkout and a machine. */
  readonly fileNames: ReadonlySet<string>
  /** The same for the text of a template, where such a word may also be the name of a key. */
  readonly namesInText?: ReadonlySet<string>
  readonly startsProgram: boolean
  /** What it reads: {@link declaredData}, or the result of {@link hostName}. */
  readonly reads?: readonly string[]
  /** The IDs of the services on its own host whose health it follows. */
  readonly aliasTargets?: readonly string[]
}

/** Includes the settings that name a file. Several definitions may have the same name. */
export function definitionsOf({ load: { declared, contents } }: ConfigVersion): readonly Definition[] {
  const { services, checks, templates, watches, objects } = declared
  return [
    ...[...services.values()].map(({ definition }) => ofChecks(serviceName(definition), allChecks(definition))),
    ...[...checks.values()].map(({ definition }) => ofChecks(checkName(definition, declared), [definition])),
    ...[...templates].map(([id, { definition }]) => {
      const { source, contents: text, check, command } = definition
      const template = defined(`template ${id}`, [source, check, command], check.length + command.length > 0)
      return { ...template, namesInText: fileNamesIn(text), reads: [declaredData] }
    }),
    ...watches.map(watch => {
      const { args, handler, handler_type: type } = watch.written
      const reads = (watch.written.key ?? watch.written.prefix) === undefined ? [] : [declaredData]
      return { ...defined(watchName(watch), [args, handler], type !== 'http'), reads }
    }),
    ...[...objects.values()].flatMap(({ definition }) =>
      definition.kind === 'node' ? ofChecks(declaredData, definition.checks) : [],
    ),
    ...contents.flatMap(({ settings = {}, referenced }) => [
      ...formValues(settings)
        .filter(({ form }) => form === 'file')
        .map(({ path: at, value }) => defined(at[1] === 'declared' ? declaredData : `setting ${at.join('.')}`, value)),
      ...[...(referenced?.keys() ?? [])].map(file => defined(`variable file:${file}`, file)),
    ]),
  ]
}

function ofChecks(name: string, checks: readonly CheckDefinition[]): Definition {
  const kinds = checks.map(({ kind }) => kind)
  const hasProgram = kinds.some(({ type }) => startsProgram(type))
  // The target of an alias is either a host or an external node.
  const reads = kinds.flatMap(kind =>
    kind.type === 'alias' && kind.node !== '' ? [hostName(kind.node), declaredData] : [],
  )
  const aliasTargets = kinds.flatMap(kind => (kind.type === 'alias' && kind.node === '' ? kind.service : []))
  return { ...defined(name, kinds, hasProgram), reads, aliasTargets }
}

function defined(name: string, values: unknown, startsProgram = false): Definition {
  return { name, fileNames: fileNamesIn(values), startsProgram }
}

function fileNamesIn(values: unknown): ReadonlySet<string> {
  const words = leavesOf(values).flatMap(([, value]) => (typeof value === 'string' ? wordsOf(value) : []))
  return new Set(words.map(word => path.basename(word)))
}
