import type { ClaimKind, Combined, CombineRules } from '../../combine/combine.js'
import type { Contribution } from '../../combine/contribution.js'
import { memoize } from '../../../lib/data/memoize.js'
import type { SettingsState } from '../settings/settings-state.js'
import type { Choices } from '../versions.js'

/**
 * Returns the rules for combining files under these settings. A duplicate ID belongs to the file that had it first.
 * @param before what ran after the last load; undefined at a start
 */
export const combineRules = (
  { running, scriptsEnabled }: SettingsState,
  before: Combined | undefined,
  choices: Choices,
  partial: boolean,
): CombineRules => ({
  settings: running?.liveSettings,
  scriptsAllowed: running?.settings.enableLocalScriptChecks ?? scriptsEnabled,
  partial,
  owner: before === undefined ? ownerAtStart(choices) : runningOwner(before),
})

const runningOwner =
  ({ checkFiles, declared }: Combined): CombineRules['owner'] =>
  (kind, id) =>
    kind === 'check' ? checkFiles.get(id) : declared[`${kind}s`].get(id)?.origin.file

/** The owner is the file whose last valid version has the ID. */
function ownerAtStart(choices: Choices): CombineRules['owner'] {
  const byPath = new Map(choices.items.map(choice => [choice.file.path, choice]))
  const lastGoodIds = memoize((path: string) => idsIn(byPath.get(path)?.lastGood))
  const isUnchanged = (path: string): boolean => {
    const choice = byPath.get(path)
    return choice?.lastGood?.content === choice?.file.content
  }
  return (kind, id, paths) => {
    const owners = paths.filter(path => lastGoodIds(path)[kind].has(id))
    // The stored content of a file that was just deleted or edited may have an ID that has since moved.
    const current = owners.length === 1 ? owners : owners.filter(isUnchanged)
    return current.length === 1 ? current[0] : undefined
  }
}

function idsIn(version: Contribution | undefined): Readonly<Record<ClaimKind, ReadonlySet<string>>> {
  const { services = [], checks = [], templates = [], objects = [] } = version?.content.ok === true ? version : {}
  const inServices = services.flatMap(service => service.checks)
  return {
    service: new Set(services.map(({ claim }) => claim.id)),
    template: new Set(templates.map(({ claim }) => claim.id)),
    object: new Set(objects.map(({ claim }) => claim.id)),
    check: new Set([...checks.map(({ claim }) => claim), ...inServices].map(({ id }) => id)),
  }
}
