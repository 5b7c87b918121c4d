// @requires own-network
import t from 'tap'
import { testSeed } from '../support/seeded.js'
import { checkSteps, parseSteps } from './check-steps.js'
import { drawSteps } from './steps.js'

const { OPERATIONS, TEST_SEED } = process.env

/** A slow machine leaves out the last steps. With the cleanup, a run then ends within fifteen minutes. */
const [count, limitMinutes] = TEST_SEED === undefined ? [35, 4] : [80, 9]

if (OPERATIONS === undefined)
  void t.test(`the fleet matches its model after random operations (TEST_SEED=${testSeed})`, t =>
    checkSteps(t, drawSteps(testSeed, count), limitMinutes * 60_000),
  )
else void t.test('the fleet matches its model after the given operations', t => checkSteps(t, parseSteps(OPERATIONS)))
