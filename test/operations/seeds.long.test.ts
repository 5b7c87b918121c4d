// @requires own-network
import t from 'tap'
import { testSeed } from '../support/seeded.js'
import { checkSteps } from './check-steps.js'
import { drawSteps, missingOperations } from './steps.js'

void t.test(`the fleet matches its model after every operation, in random order (TEST_SEED=${testSeed})`, async t => {
  const started = await checkSteps(t, drawSteps(testSeed, 'all'))
  t.strictSame(
    missingOperations(started).map(({ name }) => name),
    [],
    'every operation has run',
  )
})
