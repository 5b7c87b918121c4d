import t from 'tap'
import {
  endOf,
  eventAt,
  isRecent,
  momentAt,
  nextDeployment,
  noDeployment,
} from '../../../src/config/decide/deployment.js'

/** Each step is a file's change or deletion at a time in ms. The first step is the event whose end is asked for. */
for (const [title, steps, endsAt] of [
  ['a deployment ends three seconds after its last step', ['delete a 0', 'change b 2999'], 5999],
  ['a step after the end starts another deployment', ['delete a 0', 'change b 3000'], 3000],
  ["a file's second change does not prolong it", ['delete a 0', 'change b 1000', 'change b 2000'], 4000],
  [
    'a file that is deleted and copied again prolongs it',
    ['delete a 0', 'change b 1000', 'delete b 2000', 'change b 4000'],
    7000,
  ],
  [
    'an event waits at most 30 seconds',
    ['delete a 0', ...Array.from({ length: 20 }, (_, i) => `change file${i} ${i * 2000}`)],
    30_000,
  ],
] as const)
  t.test(title, t => {
    const event = eventAt(momentAt(0, true, noDeployment))
    let deployment = noDeployment
    let end = 0
    for (const step of steps) {
      const [action, file = '', at] = step.split(' ')
      const moment = momentAt(Number(at), true, deployment)
      const paths = action === 'delete' ? { deleted: [file], saved: [] } : { deleted: [], saved: [file] }
      deployment = nextDeployment(moment, { ...paths, hasNewEvents: false })
      if (isRecent(event, moment)) end = endOf(event, deployment)
    }
    t.equal(end, endsAt)
    t.end()
  })
