import { changedParts, partDetails } from '../change-details.js'
import { difference, namedDifference } from '../difference.js'
import { fileAndLine } from '../file-and-line.js'
import { keysIn } from '../own-keys.js'
import type { ChangeOf, DeclaredChange, Diagnostic } from '../types.js'
import { validateLoad, type ConfigLoadOptions } from '../validate.js'
import { digest } from './checkout-files.js'
import { differingKeys } from './leaves.js'
import { settingChanges, type SettingChange } from './setting-changes.js'
import type { PlanTarget, Side } from './targets.js'
import { valueDetails } from './value-details.js'
import { ConfigVersion, type Input } from './version.js'

type InputChange = ChangeOf<Input['definition']['kind'], Input>
export type Change = DeclaredChange | InputChange

/** The two configurations of one agent and their differences. Secrets are not masked. */
export interface Comparison {
  readonly before: ConfigVersion
  readonly after: ConfigVersion
  readonly applied: readonly Change[]
  /** The removals that the agent would not apply. */
  readonly retained: readonly Change[]
  readonly settings: readonly SettingChange[]
}

/** Returns what an agent that runs the old configuration would change if it got the new one instead. */
export function compareTarget(target: PlanTarget, options: ConfigLoadOptions) {
  const before = new ConfigVersion(target, target.before, options)
  const after = new ConfigVersion(target, target.after, options)
  const { secrets } = after.load
  for (const form of before.load.secrets.forms) secrets.add(form)
  for (const key of before.load.contents.flatMap(({ settings }) => keysIn(settings))) secrets.addKey(key)
  const validation = validateLoad(after.load)
  const described: readonly (Description & { readonly change: Change })[] = [
    ...inputChanges(hostInput(target, target.before), hostInput(target, target.after)),
    ...difference(before.comparable(), after.comparable()).map(change => ({
      change,
      ...describe(change, before, after),
    })),
    ...inputChanges(...otherInputs(before, after)),
  ]
  const retained = new Set(described.map(({ change }) => change).filter(change => isRetained(change, before, after)))
  const applied = described.filter(({ change }) => !retained.has(change))
  const changes = applied.map(({ change, details, compared }) => {
    const { origin } = entryOf(change)
    return {
      row: {
        Op: change.op,
        Kind: change.kind,
        ID: secrets.mask(change.id),
        Origin: ['host', 'file'].includes(change.kind) ? origin.file : fileAndLine(origin),
        ...(details.length > 0 && { Details: details }),
      },
      /** Equal for an equal change on another host. */
      identity: digest(JSON.stringify([change.op, change.kind, change.id, details.toSorted(), compared])),
    }
  })
  const settings = target.after.paths.length === 0 ? [] : settingChanges(before, after)
  const comparison: Comparison = {
    before,
    after,
    applied: applied.map(({ change }) => change),
    retained: [...retained],
    settings,
  }
  return {
    changes,
    settings,
    comparison,
    oldDiagnostics: oldDiagnostics(target, before),
    validation: { ...validation, templates: [...validation.templates, ...after.relocatedTemplates()] },
    /** Of both configurations. */
    secrets,
  }
}

const entryOf = (change: Change) => (change.op === 'remove' ? change.before : change.declared)

interface Description {
  readonly details: readonly string[]
  /** What distinguishes the change from another one that is printed alike. */
  readonly compared?: unknown
}

function describe(change: DeclaredChange, before: ConfigVersion, after: ConfigVersion): Description {
  if (change.kind === 'watch') return { details: [], compared: { ...entryOf(change), origin: undefined } }
  if (change.op === 'remove') return { details: [] }
  const { secrets } = after.load
  const values = valueDetails(change, secrets)
  const old = before.opaqueValues(change.before?.origin)
  const current = after.opaqueValues(change.declared.origin)
  const keys = change.op === 'change' ? changedParts(old, current) : []
  const names = change.kind === 'node' && values.length > 0 ? partDetails(change) : keys
  const compared = [...values, ...differingKeys(old, current).map(key => [key, current.get(key)])]
  return {
    details: [...names.map(name => secrets.mask(name)), ...values.map(({ line }) => line)],
    compared: compared.length > 0 ? compared.map(one => JSON.stringify(one)).sort() : change.declared.definition,
  }
}

function inputChanges(before: readonly Input[], after: readonly Input[]) {
  const byName = (all: readonly Input[]) =>
    new Map(all.map(one => [`${one.definition.kind}/${one.definition.name}`, one]))
  return namedDifference(byName(before), byName(after)).map(change => ({ change, details: [] }))
}

const hostInput = ({ host: name }: PlanTarget, { paths }: Side): readonly Input[] =>
  name === undefined
    ? []
    : paths
        .slice(-1)
        .map(file => ({ definition: { kind: 'host', name, value: '' }, origin: { file, line: 1, column: 1 } }))

/** The variables, the files that both sides name, and the config files whose old declarations are unknown. */
function otherInputs(before: ConfigVersion, after: ConfigVersion): readonly [readonly Input[], readonly Input[]] {
  const oldNamed = before.namedFiles()
  const newNamed = after.namedFiles()
  const common = [...oldNamed.keys()].filter(written => newNamed.has(written))
  const invalid = new Set(
    before.load.files.filter(one => one.diagnostics.some(isError)).map(({ path }) => before.files.nameOf(path)),
  )
  const inputsOf = (version: ConfigVersion, named: typeof oldNamed): readonly Input[] => [
    ...version.variables(),
    ...common.flatMap(written => named.get(written) ?? []),
    ...version.load.files.flatMap(({ path }) =>
      invalid.has(version.files.nameOf(path)) ? version.fileInput(path) : [],
    ),
  ]
  return [inputsOf(before, oldNamed), inputsOf(after, newNamed)]
}

/**
 * An agent retains what an emptied file declared, but a reload removes what is commented out. While a file is invalid,
 * anything may have moved into it.
 */
function isRetained(change: Change, before: ConfigVersion, after: ConfigVersion): boolean {
  if (change.op !== 'remove') return false
  const name = before.files.nameOf(change.before.origin.file)
  return after.load.diagnostics.some(
    one => isError(one) || (one.code === 'empty-file' && after.files.nameOf(one.at?.file ?? '') === name),
  )
}

const isError = ({ severity }: Diagnostic): boolean => severity === 'error'

/** An invalid file in the old configuration is no error, since the change may be its fix. An unreadable one is. */
function oldDiagnostics({ host, before: { root } }: PlanTarget, { load }: ConfigVersion): readonly Diagnostic[] {
  const readable = new Set(load.files.filter(({ hash }) => hash !== '').map(file => file.path))
  const errors = load.diagnostics.filter(isError)
  const unreadable = errors.filter(({ at }) => at !== undefined && !readable.has(at.file))
  if (unreadable.length > 0 || errors.length === 0) return unreadable
  const at = errors[0]?.at
  const message = `${root} has errors, so the plan does not know what its invalid files declare, and may lack changed settings`
  const hint = host === undefined ? `"muster validate ${root}" lists them` : 'validate that checkout to list them'
  return [{ severity: 'warning', code: 'invalid-baseline', ...(at && { at }), message, hint }]
}
