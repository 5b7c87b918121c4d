// @requires own-network
import t from 'tap'
import { testSeed } from '../../support/seeded.js'
import { checkSteps, parseSteps } from './check-steps.js'
import { quickSteps } from './fixed-steps.js'
import { drawSteps } from './steps.js'

const { OPERATIONS, OPERATIONS_STEPS = '80', TEST_SEED } = process.env

if (OPERATIONS !== undefined)
  void t.test('the fleet matches its model after the given operations', t => checkSteps(t, parseSteps(OPERATIONS)))
else if (TEST_SEED === undefined)
  void t.test('the fleet matches its model after a fixed list of operations', t =>
    checkSteps(t, parseSteps(quickSteps)),
  )
else
  void t.test(`the fleet matches its model after random operations (TEST_SEED=${testSeed})`, t => {
    if (!/^[1-9]\d*$/.test(OPERATIONS_STEPS))
      throw new Error(`OPERATIONS_STEPS must be a positive integer, found "${OPERATIONS_STEPS}"`)
    return checkSteps(t, drawSteps(testSeed, Number(OPERATIONS_STEPS)))
  })
