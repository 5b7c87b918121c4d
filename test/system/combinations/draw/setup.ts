import type { Chance } from '../chance.js'
import { names, privateName, type Check, type Source } from '../model/state.js'

const features = ['advisory', 'tagged', 'priority', 'weights', 'only-passing', 'serve-critical', 'short-ids'] as const
const leftOut = process.env.COMBINATIONS_WITHOUT?.split(',') ?? []
for (const name of leftOut)
  if (!features.some(feature => feature === name))
    throw new Error(`COMBINATIONS_WITHOUT accepts ${features.join(', ')}; found "${name}"`)

/** An instance that a round may declare. `number` makes its addresses and ports unique. */
export interface Slot {
  readonly id: string
  readonly name: string
  readonly number: number
  readonly source: Source
}

/** What is fixed for one round. A round uses only some features, so that those meet each other more often. */
export interface Setup {
  readonly hasAcls: boolean
  /** With a `REVISION` file, the agent delays the removals that its watcher finds. */
  readonly hasRevision: boolean
  readonly minSessionTtl: string | undefined
  readonly features: readonly (typeof features)[number][]
  readonly checkKinds: readonly Check['kind'][]
  readonly slots: readonly Slot[]
}

export function drawSetup(chance: Chance): Setup {
  const hasAcls = chance.happens(0.5)
  const sources = chance.someOf<Source>(['file', 'file', 'label', 'api'], 0.6)
  if (chance.happens(0.5)) sources.push('other-node')

  const slots: Slot[] = []
  for (const name of names) {
    const mayBeContainer = !hasAcls || name !== privateName
    const count = chance.oneOf(name === privateName ? [1, 1, 2] : [1, 2, 3, 4])
    for (let index = 1; index <= count; index++) {
      const drawn = chance.oneOf(sources)
      const source = drawn === 'label' && !mayBeContainer ? 'file' : drawn
      slots.push({ id: `${name}${index}`, name, number: slots.length + 1, source })
    }
  }
  return {
    hasAcls,
    hasRevision: chance.happens(0.6),
    minSessionTtl: chance.happens(0.1) ? '30s' : undefined,
    features: chance.someOf(features, 0.55).filter(feature => !leftOut.includes(feature)),
    checkKinds: chance.someOf(['http', 'tcp', 'ttl', 'alias'], 0.65),
    slots,
  }
}
