import t from 'tap'
import { examineProblems } from '../../src/cli/doctor/problems.js'
import { clientOf } from '../support/api-client.js'
import { startApiStub } from '../support/api-stub.js'

t.test('doctor lists each problem under a topic that names what is affected', async t => {
  const topics = {
    'not-enrolled': 'enrollment',
    'not-listening': 'ports',
    'no-leader': 'cluster',
    'data-diverged': 'cluster',
    'move-failed': 'cluster',
    'change-log-gap': 'changes',
    'rate-limited': 'requests',
    'request-flood': 'requests',
    'views-stale': 'cache',
    'restart-required': 'configuration',
    'disk-full': 'disk',
    'code-of-a-later-release': 'agent',
  }
  const body = Object.keys(topics).map(Code => ({ Code, Severity: 'error', Subject: '', Cause: '', Remedy: '' }))
  const { port } = await startApiStub(t, { 'GET /v1/agent/problems': { body } })
  const findings = await examineProblems(clientOf(port))
  t.strictSame(Object.fromEntries(findings.map(({ code, topic }) => [code, topic])), topics)
})
