// @requires bash git rsync tar
import t from 'tap'
import { readText } from '../../../support/read-text.js'
import { seeded } from '../../../support/seeded.js'
import { Choices, Draft } from './draft.js'
import { firstRepository } from './edits.js'
import { Fleet } from './fleet.js'
import { everywhere, instancesOf } from './health.js'
import { Job } from './job.js'
import { closedPort, hosts, portsOf } from './repository.js'

void t.test('the script from the manual of 0.7.0 still deploys, and muster deploy takes over from it', async t => {
  const fleet = await Fleet.start(t)
  const job = await Job.create(fleet)
  const first = firstRepository(new Draft([], new Choices(seeded(1))))
  fleet.reporting = instancesOf(everywhere(first))
  const commit = (port: number) =>
    job.commit(
      first.map(one => (one.name === 'web' ? { ...one, port } : one)),
      `Use port ${port}`,
    )
  const script = job.redirected(readText('test/fixtures/deployment-job-0.7.0.sh'))
  const runScript = async (wait: string) => {
    job.ssh.reset()
    const { code, out, err } = await job.shell(`WAIT=${wait} bash -c "$1"`, [script])
    const reached = hosts.filter(host => job.head.id.startsWith(fleet.revisionOn(host) || 'none'))
    return { code, reached: reached.join(' '), output: out + err }
  }

  await commit(portsOf('web')[0])
  const base = job.head.id
  const passed = await runScript('90s')
  t.match(passed, { code: 0, reached: 'client1 client2 server1' }, passed.output)
  await commit(closedPort)
  const harmful = job.head.id
  const failed = await runScript('5s')
  t.match(failed, { code: 2, reached: /^client1$/ }, failed.output)

  await commit(portsOf('web')[1])
  const result = await job.deploy('muster deploy', [])
  t.match(result, { code: 0, Hosts: [{ Base: harmful }, { Base: base }, { Base: base }] }, result.output)
  t.equal(fleet.revisionOn('server1'), job.head.id)
})
