import t from 'tap'
import { checkRounds } from './check-rounds.js'
import { drawRounds } from './drill.js'

const seeds = process.env.DRILL_SEEDS?.split(',').map(Number) ?? [1 + Math.floor(Math.random() * 1e6)]

for (const seed of seeds)
  void t.test(
    `the cluster meets its availability guarantees under random failures and failure pairs (seed ${seed})`,
    t => checkRounds(t, drawRounds(seed, 6)),
  )
