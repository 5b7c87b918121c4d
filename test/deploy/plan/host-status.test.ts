import t from 'tap'
import { memberLeft, membersFailed, publishDigest, register, setOrigin } from '../../../src/catalog/index.js'
import { hostStatus, pendingEvidence } from '../../../src/deploy/plan/host-status.js'
import type { DeploymentReport, Finding } from '../../../src/fleet/index.js'
import type { Problem } from '../../../src/lib/problem.js'
import { hours } from '../../../src/lib/time/duration.js'
import { declaredNodeId } from '../../../src/model/catalog/declared.js'
import { idOf, newFleet } from '../../fleet/support.js'

const query = { nodes: ['web'], isSettled: true, ignoresEarlierFailures: true }
const runs = (onDisk: string, directory = '/etc/muster-deploy/hosts/Web/') => ({
  revisions: [{ directory, running: 'abc', onDisk }],
})
const suspect = (fields: Partial<Finding>) => ({
  own: {
    suspects: [{ state: 'failed', kind: 'check', id: 'c', service: '', node: '', ...fields } as const],
    unverified: [],
  },
})

t.test('the status shows the base of a host, and what an earlier deployment has left there', async t => {
  const { join, deploy, status } = await newFleet(t)
  await join('web')
  const table: readonly (readonly [Partial<DeploymentReport>, Problem['code'][], object, isPending?: boolean])[] = [
    [{}, [], { revision: 'abc', trouble: undefined, isUnapplied: false, absence: undefined }],
    [runs('abc', 'hosts/web'), [], { revision: 'abc' }],
    [runs('abc', '/etc/myhosts/web'), [], { revision: /^$/ }],
    [{}, ['config-overridden'], { trouble: undefined }],
    [runs('def'), ['config-error'], { revision: 'abc', trouble: 'failed', isUnapplied: true }],
    [runs(''), [], { trouble: 'incomplete', isUnapplied: true }],
    [{ ...runs(''), ...suspect({}) }, [], { trouble: 'failed' }],
    [suspect({}), [], { trouble: 'failed' }],
    [suspect({ state: 'not-run' }), [], { trouble: 'incomplete' }, true],
    [
      { ...runs('def'), ...suspect({ state: 'not-run' }) },
      ['template-failed'],
      { trouble: 'failed', mayFailOnData: true },
    ],
    [{}, ['template-failed'], { trouble: 'template', mayFailOnData: true, failingReaders: ['template'] }],
    [
      { ...runs('def'), ...suspect({ kind: 'watch' }) },
      ['template-waiting'],
      { trouble: 'failed', mayFailOnData: true, failingReaders: ['watch', 'waiting-template'] },
    ],
    [suspect({}), ['template-failed'], { trouble: 'failed', mayFailOnData: false }],
  ]
  for (const [report, codes, expected, isPending = false] of table) {
    deploy(
      'web',
      { ...runs('abc'), ...report },
      codes.map(code => ({ code })),
    )
    const result = { hosts: ['web'], status: await status(undefined, query) }
    t.matchStrict(hostStatus('web', result, undefined), expected, JSON.stringify([report, codes]))
    t.equal(pendingEvidence(result, ['web']) !== undefined, isPending)
  }
})

t.test('a suspect check of an external node counts for the servers', async t => {
  const { catalog, join, deploy, status } = await newFleet(t)
  await join('web')
  await catalog.execute(register({ node: 'rds', id: declaredNodeId('rds'), address: '10.0.0.9' }))
  await catalog.execute(setOrigin('node', 'rds', { location: 'rds.json:1' }))
  await catalog.execute(publishDigest('nodes', idOf('s1'), 'x'))
  const hosts = ['s1', 'web']
  const troubles = async () => {
    const portion = { hosts, status: await status(undefined, { ...query, nodes: hosts }) }
    const member = (Name: string) => ({ Name, Status: 1, Tags: { role: Name === 's1' ? 'consul' : 'node' } })
    return [
      ...hosts.map(host => hostStatus(host, portion, member(host)).trouble),
      pendingEvidence(portion, hosts)?.Nodes,
    ]
  }
  deploy('web', suspect({}))
  deploy('s1', {})
  t.strictSame(await troubles(), [undefined, 'failed', undefined])
  deploy('web', {})
  deploy('s1', { external: suspect({ node: 'rds', state: 'not-run' }).own })
  t.strictSame(await troubles(), ['incomplete', undefined, ['rds']])
})

t.test('the status shows why an agent cannot report on a deployment', async t => {
  const { catalog, join, report, status } = await newFleet(t)
  const portion = async () => ({ hosts: ['WEB'], status: await status(undefined, query) })
  const absence = async () => hostStatus('WEB', await portion(), undefined).absence
  t.equal(await absence(), 'no agent of the cluster has this name')
  await join('web')
  t.ok(pendingEvidence(await portion(), ['web']), 'its first report may be on its way')
  report('web')
  t.match(await absence(), /has not reported on its deployment/)
  await catalog.execute(membersFailed([idOf('web')], hours(1)))
  t.equal(await absence(), 'the agent has failed')
  await catalog.execute(memberLeft(idOf('web'), hours(1)))
  t.equal(await absence(), 'the agent has stopped')
})
