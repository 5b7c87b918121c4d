// @requires own-network
import t from 'tap'
import { testSeed } from '../support/seeded.js'
import { checkSteps } from './check-steps.js'
import { drawSteps } from './steps.js'

for (const seed of [testSeed + 1, testSeed + 2])
  void t.test(`the fleet matches its model after random operations (TEST_SEED=${seed})`, t =>
    checkSteps(t, drawSteps(seed, 80), 9 * 60_000),
  )
