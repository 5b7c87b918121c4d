import type { Product } from '../test/system/drill/deployment.js'
import { Drill } from '../test/system/drill/drill.js'
import { selectedFaults } from '../test/system/drill/faults.js'
import { costsOf } from '../test/system/drill/rules.js'
import { commandOf } from './support/launch.js'
import { options } from './support/options.js'

const selected = selectedFaults()

type Costs = ReturnType<typeof costsOf>

const cells = ({ lookupsLost, lookups, staleMs, sessionsLost }: Costs): readonly string[] => [
  `${Math.ceil((100 * lookupsLost) / Math.max(1, lookups))} %`,
  (staleMs / 1000).toFixed(0),
  String(sessionsLost),
]

/** Returns each fault's cells. A deployment that does not recover from one is replaced. */
async function measure(product: Product): Promise<readonly (readonly string[])[]> {
  const rows: (readonly string[])[] = []
  while (rows.length < selected.length) {
    await Drill.with(product, async drill => {
      for (const scenario of selected.slice(rows.length)) {
        const round = await drill.run([scenario])
        const mark = round.recoveredAt === undefined ? '*' : ''
        rows.push(cells(costsOf(round)).map(cell => cell + mark))
        console.error(`${scenario.name}: ${rows.at(-1)?.join(', ') ?? ''}`)
        if (mark !== '') return
      }
    })
  }
  return rows
}

/**
 * Runs each fault of the drill alone, and prints the table of docs/failures.md. A `*` marks a fault from which the
 * deployment did not recover in two minutes. It needs root, and about a quarter of an hour for each side.
 * `DRILL_FAULTS=REGEX` selects faults by name.
 */
export async function run(): Promise<void> {
  const { peer } = options
  const ours = await measure({})
  const theirs = peer === undefined ? [] : await measure({ command: commandOf(peer), isConsul: !peer.endsWith('.js') })
  console.log('| Fault | Lookups lost | Seconds stale | Sessions lost |\n| --- | --- | --- | --- |')
  for (const [at, { name }] of selected.entries()) {
    const both = ours[at]?.map((cell, column) => [cell, theirs[at]?.[column] ?? []].flat().join(' / ')) ?? []
    console.log(`| ${[name.charAt(0).toUpperCase() + name.slice(1), ...both].join(' | ')} |`)
  }
}
