import type { AgentGroup } from '../model/fleet-status.js'
import { timeText } from './facts.js'

/** Collects the agents of which the same is true. */
export class AgentGroups<Fields extends Pick<AgentGroup, 'Code' | 'Message'>> {
  readonly #groups = new Map<string, { readonly fields: Fields; readonly nodes: Set<string>; since: number }>()

  add(fields: Fields, node: string, since = Infinity): void {
    const key = Object.values(fields).join('\0')
    const group = this.#groups.get(key) ?? { fields, nodes: new Set(), since }
    this.#groups.set(key, group)
    group.nodes.add(node)
    group.since = Math.min(group.since, since)
  }

  list(): (Fields & AgentGroup)[] {
    return [...this.#groups.values()].map(({ fields, nodes, since }) => ({
      ...fields,
      Nodes: [...nodes],
      Since: timeText(since),
    }))
  }
}
