// Decides which services of a host each of its changes concerns.
import { hash } from 'node:crypto'
import path from 'node:path'
import {
  fileDigest,
  serviceNames,
  valueDetails,
  type Change,
  type Comparison,
  type ConfigContent,
  type ConfigVersion,
  type PlanTarget,
} from '../../config/index.js'
import { grouped } from '../../lib/data/grouped.js'
import type { Risks } from './batches.js'
import { fileName, isServiceName, serviceName } from './definitions.js'

const serviceKeys: ReadonlySet<string> = new Set(['$schema', 'service', 'services', 'check', 'checks'])

interface Changed {
  /** Other than config files, relative to OLD and NEW. */
  readonly files: readonly string[]
  /** One without a change of its own follows the health of a changed service. */
  readonly definitions: readonly { readonly name: string; readonly change?: Change }[]
}

/**
 * Any program on the machine may read a file, so a changed file concerns all services. Only a config file that defines
 * nothing but services and checks concerns just those that change.
 */
export function risksOf(target: PlanTarget, comparison: Comparison, changed: Changed): Risks {
  const files = [...changed.files, ...changedSettingFiles(comparison)].map(file => changeOfFile(file, target))
  const byName = grouped(changed.definitions, ({ name }) => name)
  const ofServices = [...byName].filter(([name]) => isServiceName(name))
  return {
    services: new Set([...serviceNames(comparison).after].map(name => serviceName({ name }))),
    general: [...files, ...[...byName.keys()].filter(name => !isServiceName(name))],
    specific: new Map(
      ofServices.map(([name, all]) => [
        name,
        [...new Set(all.map(({ change }) => (change ? identityOf(change, comparison) : 'follows')))].sort().join(),
      ]),
    ),
  }
}

/** Roles may have different files at one path. Those of the hosts themselves count as one change, as settings do. */
function changeOfFile(file: string, target: PlanTarget): string {
  const name = fileName(file, target)
  return name.includes('/*/') ? name : `${name} ${fileDigest(path.join(target.after.root, file))}`
}

/** Edits are equal if they change the same values. An instance that is added or removed needs no such distinction. */
function identityOf(change: Change, { after }: Comparison): string {
  if (change.op !== 'change' || (change.kind !== 'service' && change.kind !== 'check')) return change.op
  const details = valueDetails(change, after.load.secrets).map(({ line, values }) => [/^[\w.]*/.exec(line), values])
  return hash('sha256', JSON.stringify(details))
}

/** The changed config files that have more than services and checks on either side. */
function changedSettingFiles({ before, after }: Comparison): readonly string[] {
  const old = contentsOf(before)
  const current = contentsOf(after)
  const hasMore = (content: ConfigContent | undefined): boolean =>
    content !== undefined && (!content.parsed || Object.keys(content.written).some(key => !serviceKeys.has(key)))
  return [...new Set([...old.keys(), ...current.keys()])].filter(
    file => old.get(file)?.text !== current.get(file)?.text && (hasMore(old.get(file)) || hasMore(current.get(file))),
  )
}

const contentsOf = ({ load, files }: ConfigVersion): ReadonlyMap<string, ConfigContent> =>
  new Map(load.contents.map(content => [files.nameOf(content.file), content]))
