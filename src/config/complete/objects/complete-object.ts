import type { WrittenKey, WrittenQuery } from '../../../generated/types.js'
import type { ObjectList } from '../../read/keys.js'
import type { ObjectDefinition } from '../../types.js'
import type { Completed } from '../complete-definition.js'
import { ProblemCollector } from '../problem.js'
import { completeKey } from './key.js'
import { completeQuery } from './query.js'

type Complete = (item: unknown, problems: ProblemCollector, file: string) => ObjectDefinition | undefined

const byList: Readonly<Record<ObjectList, Complete>> = {
  kv: (item, problems, file) => completeKey(item as WrittenKey, problems, file),
  prepared_queries: (item, problems) => completeQuery(item as WrittenQuery, problems),
}

/** Completes an element of a list of objects in `file`. It must have passed its schema. */
export function completeObject(list: ObjectList, item: unknown, file: string): Completed<ObjectDefinition> {
  const problems = new ProblemCollector()
  const definition = byList[list](item, problems, file)
  return { definition: problems.hasErrors ? undefined : definition, problems: problems.list }
}

/** Identifies an object in all files. Only the names of keys are case-sensitive. */
export const objectId = ({ kind, name }: Pick<ObjectDefinition, 'kind' | 'name'>): string =>
  `${kind}/${kind === 'key' || kind === 'prefix' ? name : name.toLowerCase()}`
