import { healthyInstances, isSameName, type Instance, type Model } from '../model.js'

export interface ChangeEntry {
  readonly Kind: string
  readonly Node?: string
  readonly Service?: string
}

/** Every instance that has entered or left DNS needs an entry for its service or its node, or a gap. */
export function unloggedChanges(before: Model, after: Model, entries: readonly ChangeEntry[]): string[] {
  // The entry of a restore stands for everything that the restore writes.
  if (entries.some(({ Kind }) => Kind === 'gap' || Kind === 'snapshot')) return []
  const onlyIn = (model: Model, other: Model): Instance[] =>
    healthyInstances(model).filter(({ label }) => !healthyInstances(other).some(one => one.label === label))
  const isLogged = ({ node, name }: Instance): boolean =>
    entries.some(({ Node = '', Service = name }) => isSameName(Node, node) && isSameName(Service, name))
  const unlogged = (list: readonly Instance[], verb: string): string[] =>
    list.flatMap(one => (isLogged(one) ? [] : `${one.label} has ${verb} DNS without an entry in the change log`))
  return [...unlogged(onlyIn(before, after), 'left'), ...unlogged(onlyIn(after, before), 'entered')]
}
