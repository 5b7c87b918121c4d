// Names definitions so loosely that the same thing has the same name on every host, and finds the files that they use.
import path from 'node:path'
import { startsProgram } from '../../../checks/schema/index.js'
import { allChecks } from '../../complete/index.js'
import { wordsOf } from '../../named-files.js'
import { formValues } from '../../read/value-forms.js'
import type { CheckDefinition, Declared, DeclaredWatch, ServiceDefinition } from '../../types.js'
import { leavesOf } from '../leaves.js'
import type { ConfigVersion } from '../version.js'

/** The one name of all keys, queries, external nodes and ACL objects. */
export const declaredData = 'declared data'

export const serviceName = ({ name }: Pick<ServiceDefinition, 'name'>): string => `service ${name.toLowerCase()}`

/** A check of a service counts as that service. If no file declares the service, only its ID is known. */
export const checkName = ({ id, serviceId }: CheckDefinition, { services }: Declared): string =>
  serviceId === '' ? `check ${id}` : serviceName(services.get(serviceId)?.definition ?? { name: serviceId })

export const watchName = ({ written: { type, key, prefix, service, name } }: DeclaredWatch): string =>
  ['watch', type, key, prefix, service, name].filter(word => typeof word === 'string').join(' ')

export interface Definition {
  readonly name: string
  /** The names of the files that it mentions, without directories, which differ between a checkout and a machine. */
  readonly fileNames: ReadonlySet<string>
  readonly startsProgram: boolean
}

/** Includes the settings that name a file. Several definitions may have the same name. */
export function definitionsOf({ load: { declared, contents } }: ConfigVersion): readonly Definition[] {
  const { services, checks, templates, watches, objects } = declared
  return [
    ...[...services.values()].map(({ definition }) => ofChecks(serviceName(definition), allChecks(definition))),
    ...[...checks.values()].map(({ definition }) => ofChecks(checkName(definition, declared), [definition])),
    ...[...templates].map(([id, { definition }]) => {
      const { source, contents: text, check, command } = definition
      return defined(`template ${id}`, [source, text, check, command], check.length + command.length > 0)
    }),
    ...watches.map(watch => {
      const { args, handler, handler_type: type } = watch.written
      return defined(watchName(watch), [args, handler], type !== 'http')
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

const ofChecks = (name: string, checks: readonly CheckDefinition[]): Definition =>
  defined(
    name,
    checks.map(({ kind }) => kind),
    checks.some(({ kind }) => startsProgram(kind.type)),
  )

function defined(name: string, values: unknown, startsProgram = false): Definition {
  const words = leavesOf(values).flatMap(([, value]) => (typeof value === 'string' ? wordsOf(value) : []))
  return { name, fileNames: new Set(words.map(word => path.basename(word))), startsProgram }
}
