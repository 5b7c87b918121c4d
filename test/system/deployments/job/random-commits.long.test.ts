import t from 'tap'
import { testSeed } from '../../../support/seeded.js'
import { checkSteps } from './check-steps.js'
import { drawSteps } from './draw-steps.js'

const { DEPLOY_COMMITS = '60', DEPLOY_EDITS = '.' } = process.env
if (!/^[1-9]\d*$/.test(DEPLOY_COMMITS))
  throw new Error(`DEPLOY_COMMITS must be a positive integer, found "${DEPLOY_COMMITS}"`)

const variables = `TEST_SEED=${testSeed} DEPLOY_COMMITS=${DEPLOY_COMMITS} DEPLOY_EDITS='${DEPLOY_EDITS}'`
const timeout = 600_000 + Number(DEPLOY_COMMITS) * 120_000
t.setTimeout(timeout)

void t.test(`the job passes exactly the harmless ones among random commits (${variables})`, { timeout }, t =>
  checkSteps(t, drawSteps(testSeed, Number(DEPLOY_COMMITS), new RegExp(DEPLOY_EDITS))),
)
