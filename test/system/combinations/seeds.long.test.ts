// @requires own-network
import t from 'tap'
import { testSeed } from '../../support/seeded.js'
import { search } from './search.js'

const { COMBINATIONS_STEPS = '5000' } = process.env

void t.test(`an agent matches its model in random combinations (TEST_SEED=${testSeed})`, t => {
  if (!/^[1-9]\d*$/.test(COMBINATIONS_STEPS))
    throw new Error(`COMBINATIONS_STEPS must be a positive integer, found "${COMBINATIONS_STEPS}"`)
  return search(t, testSeed, Number(COMBINATIONS_STEPS))
})
