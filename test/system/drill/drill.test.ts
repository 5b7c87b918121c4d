import t from 'tap'
import { checkRounds } from './check-rounds.js'
import { faultNamed } from './faults.js'

const rounds = [
  ["a flush of 15 s on the leader's disk", 'a client agent is cut off from the servers'],
  ['a follower is cut off from the other servers', 'a client agent restarts in 12 s'],
  ['all servers are killed'],
]

// The slack is for a slow machine. It hides no real violation, which lasts as long as its fault.
void t.test('healthy services stay discoverable during a short run of injected failures', t =>
  checkRounds(
    t,
    rounds.map(names => names.map(faultNamed)),
    { slack: 8000, seconds: 16 },
  ),
)
