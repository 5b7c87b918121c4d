/*
 * Invariant: the result depends only on the contents of the two configurations, and not on where their checkouts are.
 * An equal change therefore has the same identity on every host. Whatever is printed masks the secrets of both sides.
 *
 * Three things can differ: declarations, settings, and inputs that no file declares (the host itself, variables and
 * named files). A difference is `applied` if the agent would make the change, and `retained` if it is a removal that
 * the agent would hold back.
 */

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
import type { SecretValues } from '../../lib/text/secret-values.js'
import { grouped } from '../../lib/data/grouped.js'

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

/** A difference between the two configurations. */
interface Difference extends Description {
  readonly change: Change
}

/** Returns what an agent that runs the old configuration would change if it got the new one instead. */
export function compareTarget(target: PlanTarget, options: ConfigLoadOptions) {
  const before = new ConfigVersion(target, target.before, options)
  const after = new ConfigVersion(target, target.after, options)
  const secrets = secretsOfBoth(before, after)
  const validation = validateLoad(after.load)
  const differences: readonly Difference[] = [
    ...inputDifferences(hostInput(target, target.before), hostInput(target, target.after)),
    ...declaredDifferences(before, after),
    ...inputDifferences(...otherInputs(before, after)),
  ]
  const byOutcome = grouped(differences, ({ change }) => outcomeOf(change, before, after))
  const applied = byOutcome.get('applied') ?? []
  const retained = byOutcome.get('retained') ?? []
  const isHostRemoved = target.after.paths.length === 0
  const settings = isHostRemoved ? [] : settingChanges(before, after)
  const comparison: Comparison = {
    before,
    after,
    applied: applied.map(({ change }) => change),
    retained: retained.map(({ change }) => change),
    settings,
  }
  return {
    changes: applied.map(one => printable(one, secrets)),
    settings,
    comparison,
    oldDiagnostics: oldDiagnostics(target, before),
    validation: { ...validation, templates: [...validation.templates, ...after.relocatedTemplates()] },
    /** Of both configurations. */
    secrets,
  }
}

/** Adds the old secrets to those of the new configuration, with which everything is masked. */
function secretsOfBoth({ load: before }: ConfigVersion, { load: { secrets } }: ConfigVersion): SecretValues {
  for (const form of before.secrets.forms) secrets.add(form)
  for (const key of before.contents.flatMap(({ settings }) => keysIn(settings))) secrets.addKey(key)
  return secrets
}

function printable({ change, details, compared }: Difference, secrets: SecretValues) {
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
}

const declaredDifferences = (before: ConfigVersion, after: ConfigVersion): readonly Difference[] =>
  difference(before.comparable(), after.comparable()).map(change => ({ change, ...describe(change, before, after) }))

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
  // Opaque values are compared, but only their keys are shown.
  const oldOpaque = before.opaqueValues(change.before?.origin)
  const newOpaque = after.opaqueValues(change.declared.origin)
  const opaqueKeys = change.op === 'change' ? changedParts(oldOpaque, newOpaque) : []
  const names = change.kind === 'node' && values.length > 0 ? partDetails(change) : opaqueKeys
  const compared = [...values, ...differingKeys(oldOpaque, newOpaque).map(key => [key, newOpaque.get(key)])]
  return {
    details: [...names.map(name => secrets.mask(name)), ...values.map(({ line }) => line)],
    compared: compared.length > 0 ? compared.map(one => JSON.stringify(one)).sort() : change.declared.definition,
  }
}

function inputDifferences(before: readonly Input[], after: readonly Input[]): readonly Difference[] {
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
function outcomeOf(change: Change, before: ConfigVersion, after: ConfigVersion): 'applied' | 'retained' {
  if (change.op !== 'remove') return 'applied'
  const { diagnostics } = after.load
  const name = before.files.nameOf(change.before.origin.file)
  const isEmptied = diagnostics.some(
    ({ code, at }) => code === 'empty-file' && after.files.nameOf(at?.file ?? '') === name,
  )
  return isEmptied || diagnostics.some(isError) ? 'retained' : 'applied'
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
