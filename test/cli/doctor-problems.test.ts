import t from 'tap'
import { examineProblems } from '../../src/cli/doctor/problems.js'
import { clientOf } from '../support/api-client.js'
import { startApiStub } from '../support/api-stub.js'

void t.test('doctor lists denied syncs one by one, unless the agent is not enrolled', async t => {
  const remediesFor = async (...codes: string[]) => {
    const body = codes.map(Code => ({ Code, Severity: 'error', Subject: '', Cause: '', Remedy: Code }))
    const { port } = await startApiStub(t, { 'GET /v1/agent/problems': { body } })
    return (await examineProblems(clientOf(port))).map(({ remedy }) => remedy)
  }
  const denials = ['sync-denied', 'sync-denied', 'sync-node-denied']
  t.strictSame(await remediesFor(...denials), denials)
  t.strictSame(await remediesFor('not-enrolled'), ['not-enrolled'])
  t.strictSame(await remediesFor('not-enrolled', ...denials), ['not-enrolled', 'fix the problem not-enrolled first'])
})

void t.test('doctor reports the disk of an agent that cannot write its local credential', async t => {
  const { port } = await startApiStub(t, {
    'GET /v1/agent/problems': { status: 403, body: 'Permission denied' },
    'GET /v1/agent/local-credential': { body: { File: '/data/credential', Proofs: [], WriteError: 'ENOSPC' } },
  })
  const results = await examineProblems(clientOf(port))
  t.match(
    results.find(({ topic }) => topic === 'disk'),
    { state: 'bad', message: 'the agent cannot write /data/credential: ENOSPC' },
  )
})
