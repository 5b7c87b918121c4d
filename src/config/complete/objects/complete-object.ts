import type { WrittenKey, WrittenNode, WrittenQuery } from '../../../generated/types.js'
import type { ObjectList } from '../../read/keys.js'
import type { ObjectDefinition } from '../../types.js'
import type { Completed } from '../complete-definition.js'
import { ProblemCollector, type DefinitionLimits } from '../problem.js'
import { completeKey } from './key.js'
import { completeNode } from './node.js'
import { completeQuery } from './query.js'

type Complete = (
  item: unknown,
  problems: ProblemCollector,
  file: string,
  limits: DefinitionLimits,
) => ObjectDefinition | undefined

const byList: Readonly<Record<ObjectList, Complete>> = {
  kv: (item, problems, file) => completeKey(item as WrittenKey, problems, file),
  prepared_queries: (item, problems) => completeQuery(item as WrittenQuery, problems),
  nodes: (item, problems, _file, limits) => completeNode(item as WrittenNode, problems, limits),
}

/** Completes an element of a list of objects in `file`. It must have passed its schema. */
export function completeObject(
  list: ObjectList,
  item: unknown,
  file: string,
  limits: DefinitionLimits,
): Completed<ObjectDefinition> {
  const problems = new ProblemCollector()
  const definition = byList[list](item, problems, file, limits)
  return { definition: problems.hasErrors ? undefined : definition, problems: problems.list }
}

/** Identifies an object in all files. Only the names of keys are case-sensitive. */
export const objectId = ({ kind, name }: Pick<ObjectDefinition, 'kind' | 'name'>): string =>
  `${kind}/${kind === 'key' || kind === 'prefix' ? name : name.toLowerCase()}`
