import { sameData } from '../../lib/data/plain-data.js'
import type { Path } from '../read/keys.js'

export type Leaf = readonly [path: Path, value: unknown]

/** Lists the values in nested objects and lists. One that `opens` rejects counts as a single value. */
export const leavesOf = (
  value: unknown,
  opens: (...leaf: Leaf) => boolean = () => true,
  path: Path = [],
): readonly Leaf[] =>
  typeof value === 'object' && value !== null && opens(path, value)
    ? Object.entries(value).flatMap(([key, member]) =>
        leavesOf(member, opens, [...path, Array.isArray(value) ? Number(key) : key]),
      )
    : [[path, value]]

export type Values = ReadonlyMap<string, unknown>

export const differingKeys = (before: Values, after: Values): readonly string[] =>
  [...new Set([...before.keys(), ...after.keys()])].filter(key => !sameData(before.get(key), after.get(key)))
