import { fieldsOf } from '../../lib/data/plain-data.js'
import { orNone } from '../../lib/text/or-none.js'
import { printable } from '../../lib/text/printable.js'
import type { PlanJson, ConfigChangeJson, RestartJson } from '../../model/api/config.js'
import { styled } from '../output/style.js'

export interface OnHosts {
  /** The machines that a row applies to. Only set by `plan -hosts`. */
  readonly Hosts?: readonly string[]
}

/** An agent's plan or reload, or the plan of two directories. */
export interface ChangeReport extends PlanJson {
  readonly Changes: readonly (ConfigChangeJson & OnHosts)[]
  /** The values of all changed settings. Only set for a plan of two directories. */
  readonly SettingValues?: readonly (OnHosts & { readonly Key: string; readonly Old: unknown; readonly New: unknown })[]
  /** All machines that `plan -hosts` has compared. */
  readonly Hosts?: readonly string[]
  /** The services that lose all their instances, with the hosts that had them. Only set by `plan -hosts`. */
  readonly LostServices?: readonly { readonly Name: string; readonly Hosts: readonly string[] }[]
  /** The hosts of each stage of a deployment. Only set by `plan -stages`. */
  readonly Stages?: readonly (readonly string[])[]
}

const marks = { add: '+', change: '~', remove: '-' } as const
const styles = { add: 'green', change: 'yellow', remove: 'red' } as const

/** One line per change, setting and pending restart: `+ service web3  conf/web3.json:4`. */
export function changeLines(report: ChangeReport, color: boolean): string {
  const width = report.Changes.reduce((max, { Kind, ID }) => Math.max(max, Kind.length + ID.length + 1), 0)
  const lines = report.Changes.flatMap(({ Op, Kind, ID, Origin, Details = [] }) => {
    const line = printable(`${marks[Op]} ${`${Kind} ${ID}`.padEnd(width)}  ${Origin}`)
    return [color ? styled(styles[Op], line) : line, ...Details.map(detail => `    ${printable(detail)}`)]
  })
  return [...lines, ...settingLines(report)].map(line => `${line}\n`).join('')
}

function settingLines({ Settings, NeedsRestart, SettingValues }: ChangeReport): readonly string[] {
  if (SettingValues === undefined) return [...Settings.map(key => `~ setting ${key}`), ...NeedsRestart.map(restartLine)]
  return SettingValues.map(({ Key, Old, New }) => {
    const values = [Old, New].map(value => formatValue(orNone(value))).join(' -> ')
    return printable(`~ setting ${Key}: ${values}${Settings.includes(Key) ? '' : ' (needs a restart)'}`)
  })
}

/** A warning for standard error, or ''. */
export const hiddenChangesNote = ({ HasHiddenChanges }: ChangeReport): string =>
  HasHiddenChanges === true
    ? "Warning: there are more changes, which this token may not read; they are not counted. To see them, run the command as root on the agent's machine, without a token.\n"
    : ''

/** A setting has no origin if no file sets it: it is back at its default, or derived from another one. */
function restartLine({ Key, Running, Written, Origin }: RestartJson): string {
  const [running, written] = [Running, Written].map(value => formatValue(orNone(value)))
  const text = `${Key} needs a restart: running ${running}`
  return printable(Origin === '' ? `${text}, new ${written}` : `${Origin} ${text}, file ${written}`)
}

/** `2 added, 1 changed, 0 removed` */
export function changeSummary({ Changes }: ChangeReport): string {
  const count = (op: ConfigChangeJson['Op']): number => Changes.filter(change => change.Op === op).length
  return `${count('add')} added, ${count('change')} changed, ${count('remove')} removed`
}

const formatValue = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))

/** Whether a response is a plan or a reload report, and not other JSON, such as the error of a proxy. */
export const isChangeReport = (body: unknown): body is ChangeReport => 'Outcome' in fieldsOf(body)
