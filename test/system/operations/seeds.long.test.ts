// @requires own-network
import t from 'tap'
import { testSeed } from '../../support/seeded.js'
import { checkSteps, parseSteps } from './check-steps.js'
import { fixedLists } from './fixed-steps.js'
import { drawSteps, missingOperations } from './steps.js'

void t.test('the fleet matches its model after every operation', async t => {
  const started: string[] = []
  for (const steps of Object.values(fixedLists)) started.push(...(await checkSteps(t, parseSteps(steps))))
  t.strictSame(missingOperations(started), [], 'every operation has run')
})

void t.test(`the fleet matches its model after random operations (TEST_SEED=${testSeed + 1})`, t =>
  checkSteps(t, drawSteps(testSeed + 1, 80)),
)
