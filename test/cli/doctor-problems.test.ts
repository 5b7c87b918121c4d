import t from 'tap'
import { examineProblems } from '../../src/cli/doctor/problems.js'
import { clientOf } from '../support/api-client.js'
import { startApiStub } from '../support/api-stub.js'

void t.test('doctor lists denied syncs one by one, unless the agent is not enrolled', async t => {
  const remediesFor = async (...codes: string[]) => {
    const body = codes.map(Code => ({ Code, Severity: 'error', Subject: '', Cause: '', Remedy: Code }))
    const { port } = await startApiStub(t, { 'GET /v1/agent/problems': { body } })
    return (await examineProblems({ client: clientOf(port), isReachable: true })).map(({ remedy }) => remedy)
  }
  const denials = ['sync-denied', 'sync-denied', 'sync-node-denied']
  t.strictSame(await remediesFor(...denials), denials)
  t.strictSame(await remediesFor('not-enrolled'), ['not-enrolled'])
  t.strictSame(await remediesFor('not-enrolled', ...denials), ['not-enrolled', 'fix the problem not-enrolled first'])
})
