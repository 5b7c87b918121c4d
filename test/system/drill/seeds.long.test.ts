import t from 'tap'
import { checkRounds } from './check-rounds.js'
import { drawRounds } from './drill.js'
import { testSeed } from '../../support/seeded.js'

const seeds = process.env.DRILL_SEEDS?.split(',').map(Number) ?? [testSeed]

for (const seed of seeds)
  void t.test(
    `the cluster meets its availability guarantees under random failures and failure pairs (seed ${seed})`,
    t => checkRounds(t, drawRounds(seed, 6)),
  )
