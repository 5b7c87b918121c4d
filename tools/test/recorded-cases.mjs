// The tasks that replay the recorded Consul cases.
import fs from 'node:fs'
import path from 'node:path'
import { split } from './tasks.mjs'

/** The areas that are also replayed on an external etcd. They use most of the store's operations. */
const etcdAreas = ['kv', 'txn']

/** How many cases one process replays, one after the other. */
const casesPerProcess = 5

/** The agent picks a check's first run at random within its interval, and a case expects the status before that run. */
const agent = 'node --random-seed=1 dist/muster.js'

/** With `long`, every area is replayed on both stores. The quick suite's sample is replayed only on LMDB. */
export function replayTasks(files, { long, isQuickSuite }) {
  const areaOf = file => (isQuickSuite ? 'sample' : path.basename(file).split(/[-.]/)[0])
  return [...new Set(files.map(areaOf))].flatMap(area => {
    const cases = files.filter(file => areaOf(file) === area)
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
    cases,
    programs: ['test/support/command-line.ts'],
    args: ['test/conformance/run.mjs', '--agent', agent, ...flags, ...cases],
    env: { NODE_EXTRA_CA_CERTS: '' },
    timeout: 600,
    requires: [...(onEtcd ? ['etcd'] : []), ...(runsTrue ? ['coreutils'] : [])],
    // Each top-level test point is a case.
    flat: true,
  }
}
