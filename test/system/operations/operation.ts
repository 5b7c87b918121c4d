import type { Fleet } from './fleet.js'
import type { Model } from './model.js'

/** What an operation sees while it runs. */
export interface Context {
  readonly fleet: Fleet
  readonly before: Model
  readonly after: Model
}

/** Something that an operator does. Its arguments are words, so that a step can be printed and read back. */
export interface Operation {
  readonly name: string
  /** How often it is drawn, relative to the others. */
  readonly weight: number
  /** Whether it waits until earlier steps have settled, because its result would otherwise depend on timing. */
  readonly waits?: true
  /** Whether agents may serve the instances of the snapshot until the step has settled. */
  readonly servesSnapshot?: true
  /** Whether all servers leave, so that the other datacenter does not know theirs until one is back. */
  readonly leavesFederation?: true
  /** Returns all lists of arguments that are possible in this state. */
  choices(model: Model): readonly (readonly string[])[]
  /** Changes the model. An operation that must change nothing omits it. */
  apply?(model: Model, ...args: string[]): void
  run(context: Context, ...args: string[]): Promise<unknown>
}

/** Returns every list that has one word of each given list. */
export const combinations = (...lists: readonly Iterable<string>[]): string[][] =>
  lists.reduce<string[][]>((starts, list) => [...list].flatMap(word => starts.map(start => [...start, word])), [[]])

export const hostsOf = (machines: readonly { readonly host: string }[]): string[] => machines.map(({ host }) => host)

/** The choices of an operation without arguments. */
export const possibleIf = (condition: boolean): string[][] => (condition ? [[]] : [])
