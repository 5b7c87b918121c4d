import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'

/** The hierarchies in which systemd tracks processes: their names in `/proc/self/cgroup`, and their usual mounts. */
const hierarchies = [
  { name: 'name=systemd', mounts: ['/sys/fs/cgroup/systemd'] },
  { name: '', mounts: ['/sys/fs/cgroup/unified', '/sys/fs/cgroup'] },
] as const

/**
 * Creates cgroups below those of this process, and returns a command prefix that runs a program in them. Two systemd
 * instances in one cgroup would kill each other's services. The teardown removes the cgroups, and fails if a process
 * remains in them.
 */
export function inOwnControlGroups(t: Test): readonly [string, ...string[]] {
  // One name in all hierarchies: systemd-nspawn copies the path from one to the other.
  const name = `muster-test-${randomUUID()}`
  const groups = currentGroups().map(group => path.join(group, name))
  for (const group of groups) fs.mkdirSync(group)
  t.teardown(async () => {
    for (const group of groups)
      await until(
        'no process is left in the control group',
        async () => (await run('find', [group, '-type', 'd', '-delete'])).code === 0,
      )
  })
  const enter = groups.map(group => `echo $$ > '${group}/cgroup.procs'`)
  return ['sh', '-c', [...enter, 'exec "$@"'].join(' && '), 'sh']
}

/** The directories of this process's cgroups. */
function currentGroups(): readonly string[] {
  const lines = fs.readFileSync('/proc/self/cgroup', 'utf8').trim().split('\n')
  return hierarchies.flatMap(({ name, mounts }) => {
    const group = lines.map(line => line.split(':')).find(fields => fields[1] === name)?.[2]
    const mount = mounts.find(folder => fs.existsSync(path.join(folder, 'cgroup.procs')))
    return group === undefined || mount === undefined ? [] : [path.join(mount, group)]
  })
}
