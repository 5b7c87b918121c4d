// @requires own-network
import t from 'tap'
import { testSeed } from '../support/seeded.js'
import { checkSteps, parseSteps } from './check-steps.js'
import { drawSteps } from './steps.js'

const { OPERATIONS, TEST_SEED } = process.env

/** On a slow machine, this leaves time for the last step and the cleanup within fifteen minutes. */
const limitMs = 9 * 60_000

if (OPERATIONS === undefined)
  void t.test(`the fleet matches its model after random operations (TEST_SEED=${testSeed})`, t =>
    checkSteps(t, drawSteps(testSeed, TEST_SEED === undefined ? 35 : 80), limitMs),
  )
else void t.test('the fleet matches its model after the given operations', t => checkSteps(t, parseSteps(OPERATIONS)))
