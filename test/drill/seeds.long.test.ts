import t from 'tap'
import { checkRounds } from './check-rounds.js'
import { drawRounds } from './drill.js'

const seeds = process.env.DRILL_SEEDS?.split(',').map(Number) ?? [1 + Math.floor(Math.random() * 1e6)]

for (const seed of seeds)
  void t.test(`no random failure or pair of failures violates an availability rule (seed ${seed})`, t =>
    checkRounds(t, drawRounds(seed, 6)),
  )
