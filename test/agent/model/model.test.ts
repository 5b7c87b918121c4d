// Runs random steps on one agent, and checks the rules in `rules/`. test/README.md describes the variables.
import fs from 'node:fs'
import JSON5 from 'json5'
import t from 'tap'
import { errorMessage } from '../../../src/lib/errors.js'
import fc from '../../support/fast-check.js'
import { testSeed } from '../../support/seeded.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { runSteps } from './run.js'
import { sequenceLength, sequences } from './sequences.js'
import type { Step } from './steps.js'

const { MODEL_STEPS = '3000', MODEL_REPLAY } = process.env

const parseSteps = (text: string) => JSON5.parse<Step[]>(`[${text}]`)

void t.test('the rare sequences that once violated a rule pass', async t => {
  const directory = temporaryDirectory(t)
  for (const text of fs.readFileSync('test/agent/model/regressions.txt', 'utf8').split(/\r?\n\r?\n/))
    await t.resolves(runSteps(directory, parseSteps(text)), text.split('\n').join(' '))
})

void t.test('an agent and its catalog follow the files, the containers and the API', async t => {
  const directory = temporaryDirectory(t)
  if (MODEL_REPLAY !== undefined) {
    await runSteps(directory, parseSteps(fs.readFileSync(MODEL_REPLAY, 'utf8')), line => {
      console.error(line)
    })
    t.pass('the steps violate no rule')
    return
  }
  let count = 0
  const property = fc.asyncProperty(sequences, steps => {
    count += steps.length
    return runSteps(directory, steps)
  })
  const result = await fc.check(property, { numRuns: Math.ceil(Number(MODEL_STEPS) / sequenceLength) })
  console.error(`ran ${count} steps with TEST_SEED=${testSeed}`)
  const steps = result.counterexample?.[0].map(step => `${JSON5.stringify(step)},`) ?? []
  if (result.failed) console.error([errorMessage(result.errorInstance), ...steps].join('\n'))
  t.notOk(result.failed, 'no sequence violates a rule')
})
