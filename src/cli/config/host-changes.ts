// The changes of several hosts, as `plan` and `deploy -dry-run` show them.
import { restartJson, type compareTarget } from '../../config/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { printable } from '../../lib/text/printable.js'
import { changeLines, type ChangeReport, type OnHosts } from './changes.js'

/** If a change applies to all hosts, and they are more than this, the text does not name them. */
const maxNamedHosts = 10

export interface HostPlan extends Pick<ReturnType<typeof compareTarget>, 'changes' | 'settings'> {
  /** Undefined for the plan of a single configuration. */
  readonly host: string | undefined
}

/** Lists each change once, with the hosts that have it. */
export function changesOfHosts(plans: readonly HostPlan[]): ChangeReport {
  const hosts = plans.flatMap(({ host }) => host ?? [])
  const settings = mergeRows(plans.map(plan => [plan.host, plan.settings]))
  return {
    Outcome: 'planned',
    ...(plans.every(({ host }) => host !== undefined) && { Hosts: hosts }),
    Changes: mergeRows(plans.map(plan => [plan.host, plan.changes])).map(([{ row }, on]) => ({ ...row, ...on })),
    Settings: [...new Set(settings.flatMap(([{ key, needsRestart }]) => (needsRestart ? [] : key)))],
    NeedsRestart: settings.flatMap(([one, on]) => (one.needsRestart ? { ...restartJson(one), ...on } : [])),
    Diagnostics: [],
    SettingValues: settings.map(([{ key, running, written }, on]) => ({ Key: key, Old: running, New: written, ...on })),
  }
}

/** Returns the first of the rows that have the same identity, with the hosts of all of them. */
function mergeRows<Row extends { readonly identity: string }>(
  all: readonly (readonly [host: string | undefined, rows: readonly Row[]])[],
): readonly (readonly [Row, OnHosts])[] {
  const merged = new Map<string, { row: Row; hosts: Set<string> }>()
  for (const [host, rows] of all)
    for (const row of rows) {
      const same = merged.get(row.identity) ?? { row, hosts: new Set() }
      if (host !== undefined) same.hosts.add(host)
      merged.set(row.identity, same)
    }
  return [...merged.values()].map(({ row, hosts }) => [row, hosts.size === 0 ? {} : { Hosts: [...hosts] }])
}

/** One section for each set of hosts that share changes, the largest set first. */
export function linesByHosts(report: ChangeReport, color: boolean): string {
  const { Changes, SettingValues = [] } = report
  const keyOf = ({ Hosts = [] }: OnHosts): string => Hosts.join('/')
  const changes = grouped(Changes, keyOf)
  const settings = grouped(SettingValues, keyOf)
  const sets = new Map([...Changes, ...SettingValues].map(row => [keyOf(row), row.Hosts ?? []]))
  return [...sets]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([key, hosts]) => {
      const isAll = hosts.length > maxNamedHosts && hosts.length === report.Hosts?.length
      const section = { ...report, Changes: changes.get(key) ?? [], SettingValues: settings.get(key) ?? [] }
      return `On ${isAll ? `all ${hosts.length} hosts` : printable(hosts.join(', '))}:\n${changeLines(section, color)}\n`
    })
    .join('')
}
