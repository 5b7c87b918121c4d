import {
  healthyInstances,
  instances,
  isSameName,
  members,
  running,
  type Instance,
  type Model,
  type Obstacle,
} from '../model.js'
import type { Step } from '../steps.js'

export interface ChangeEntry {
  readonly Kind: string
  readonly Action?: string
  readonly Node?: string
  readonly Service?: string
  readonly ServiceID?: string
}

type Cause = Obstacle | 'machine'
type Direction = 'left' | 'entered'

/** The entries that record each cause, as `SUBJECT KIND ACTION`. The subject is the instance or its whole node. */
const entryPatterns: Readonly<Record<Cause, Record<Direction, RegExp>>> = {
  'machine': {
    left: /^node node (failed|left|removed|deregistered)$/,
    entered: /^node node alive$|^instance service registered$/,
  },
  'definition': {
    left: /^instance service (deregistered|updated)$/,
    entered: /^instance service (registered|updated)$/,
  },
  'node-maintenance': { left: /^node maintenance enabled$/, entered: /^node maintenance disabled$/ },
  'maintenance': { left: /^instance maintenance enabled$/, entered: /^instance maintenance disabled$/ },
  'check': { left: /^instance check critical$/, entered: /^instance check passing$/ },
}

/** Why an instance is not in DNS in one state of the model. */
function causesIn(model: Model, { host, label }: Instance): readonly Cause[] {
  if (!running(model).some(one => one.host === host)) return ['machine']
  return instances(model).find(one => one.label === label)?.obstacles ?? ['definition']
}

function entriesOf({ node, name, id }: Instance, entries: readonly ChangeEntry[]): string[] {
  return entries.flatMap(({ Kind, Action, Node = '', Service, ServiceID }) => {
    if (!isSameName(Node, node)) return []
    if (Service === undefined) return `node ${Kind} ${Action}`
    return ServiceID === id && isSameName(Service, name) ? `instance ${Kind} ${Action}` : []
  })
}

/**
 * Every instance that has entered or left DNS during some steps needs an entry for the cause of that change. A gap is
 * an excuse only if a step has interrupted a server.
 */
export function unloggedChanges(steps: readonly Step[], entries: readonly ChangeEntry[]): string[] {
  const models = steps.flatMap(({ before, after }) => [before, after])
  const isInterrupted = ({ host }: { host: string }): boolean => steps.some(({ after }) => after.interrupted.has(host))
  const has = (kind: string): boolean => entries.some(({ Kind }) => Kind === kind)
  if (has('gap') && steps.some(({ before }) => members(before, 'server').some(isInterrupted))) return []
  // After a total loss, the entry of the restore stands for everything that the restore writes.
  if (has('snapshot') && steps.some(({ operation }) => operation.servesSnapshot)) return []

  const isLogged = (instance: Instance, direction: Direction): boolean => {
    const causes = models.flatMap(model => causesIn(model, instance)).concat(isInterrupted(instance) ? ['machine'] : [])
    return entriesOf(instance, entries).some(entry => causes.some(cause => entryPatterns[cause][direction].test(entry)))
  }
  const unlogged = (list: readonly Instance[], others: readonly Instance[], direction: Direction): string[] =>
    list
      .filter(one => !others.some(({ label }) => label === one.label) && !isLogged(one, direction))
      .map(({ label }) => `${label} has ${direction} DNS without its own entry in the change log`)
  const healthy = models.map(healthyInstances)
  const first = healthy[0] ?? []
  const last = healthy.at(-1) ?? []
  return [...unlogged(first, last, 'left'), ...unlogged(last, first, 'entered')]
}
