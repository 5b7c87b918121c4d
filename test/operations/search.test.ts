// @requires own-network
import t from 'tap'
import { testSeed } from '../support/seeded.js'
import { checkSteps, parseSteps } from './check-steps.js'
import { drawSteps } from './steps.js'

const { OPERATIONS, OPERATIONS_STEPS = '80', TEST_SEED } = process.env

/** The steps of the extended suite. They leave out the operations that mostly wait, and those that provoke a race. */
const fixedSteps = `
  add-service m4 web web a.json; add-service m5 db db A.json; allow-service m5 db; edit-service m4 web Web
  move-service m4 web b.json5; set-health m4 web fail; set-health m4 web pass; register m4 web db; reload m4
  deregister m5 db; redeploy m5; rename-file m5 A.json a.json; maint m5 db enable
  declare-key flag inline; rename-key flag Flag file; put-key m4 pool; delete-key pool; undeclare-key Flag
  wrong-command m4 no-token; wrong-operator-command declared-key; init-again m2
  deploy m4 edit; delete-service m4 web; inspect m4 web
  add-datacenter; maint-remote enable; remove-datacenter
  revoke-join-token; rotate-management-token; enroll m6 web-2 limited; remove m5; put-key m6 pool
  start-lock m4 m6; restore &; discard m5; stop-lock m4 &; stop-lock m6
  remove m1; add-server m7 server1 files-first; discard m1; restart m6`

if (OPERATIONS !== undefined)
  void t.test('the fleet matches its model after the given operations', t => checkSteps(t, parseSteps(OPERATIONS)))
else if (TEST_SEED === undefined)
  void t.test('the fleet matches its model after a fixed list of operations', t =>
    checkSteps(t, parseSteps(fixedSteps)),
  )
else
  void t.test(`the fleet matches its model after random operations (TEST_SEED=${testSeed})`, t => {
    if (!/^[1-9]\d*$/.test(OPERATIONS_STEPS))
      throw new Error(`OPERATIONS_STEPS must be a positive integer, found "${OPERATIONS_STEPS}"`)
    return checkSteps(t, drawSteps(testSeed, Number(OPERATIONS_STEPS)))
  })
