// The tasks that replay the recorded Consul cases.
import fs from 'node:fs'
import path from 'node:path'
import { split } from './tasks.mjs'

const folder = 'test/conformance/cases'

/** The areas that `npm test` also replays on an external etcd. They use most of the store's operations. */
const etcdAreas = ['kv', 'txn']

/** How many cases one process replays, one after the other. */
const casesPerProcess = 5

/** The agent picks a check's first run at random within its interval, and a case expects the status before that run. */
const agent = 'node --random-seed=1 dist/muster.js'

/** With `long`, every area is replayed on both stores. */
export function replayTasks({ long }) {
  const files = fs.readdirSync(folder).sort()
  const areaOf = file => file.split(/[-.]/)[0]
  return [...new Set(files.map(areaOf))].flatMap(area => {
    const cases = files.filter(file => areaOf(file) === area).map(file => path.join(folder, file))
    return split(cases, casesPerProcess).flatMap((part, index) => {
      const name = `recorded cases: ${area}${index > 0 ? ` ${index + 1}` : ''}`
      const onEtcd = long || etcdAreas.includes(area) ? [taskOf(`${name} on etcd`, part, true)] : []
      return [taskOf(name, part, false), ...onEtcd]
    })
  })
}

function taskOf(name, cases, onEtcd) {
  const runsTrue = cases.some(file => /"args": ?\["true"/i.test(fs.readFileSync(file, 'utf8')))
  // With --commands, the CLI runs inside the replay's process.
  const flags = ['--jobs', '1', '--commands', 'build/test/support/command-line.js', ...(onEtcd ? ['--etcd'] : [])]
  return {
    names: [name],
    args: ['test/conformance/run.mjs', '--agent', agent, ...flags, ...cases],
    env: { NODE_EXTRA_CA_CERTS: '' },
    timeout: 600,
    requires: [...(onEtcd ? ['etcd'] : []), ...(runsTrue ? ['coreutils'] : [])],
    // Each top-level test point is a case.
    flat: true,
  }
}
