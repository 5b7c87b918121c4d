import t from 'tap'
import { examineServers } from '../../src/cli/doctor/servers.js'
import { clientOf } from '../support/api-client.js'
import { startApiStub } from '../support/api-stub.js'

void t.test('doctor advises muster remove only with a quorum, and peers.json only if servers are down', async t => {
  for (const [FailureTolerance, statuses, advice] of [
    [0, ['failed'], 'muster remove'],
    [-2, ['no-leader', 'unresponsive', 'unresponsive'], 'create the directory raft,peers.json'],
    [-1, ['no-leader', 'no-leader'], 'no-leader'],
  ] as const) {
    const body = { Servers: { FailureTolerance, Unhealthy: statuses.map(Status => ({ Status })) } }
    const { port } = await startApiStub(t, { 'GET /v1/status/fleet': { body } })
    const [finding] = await examineServers(clientOf(port))
    t.equal(finding?.remedy?.match(/muster remove|create the directory raft|peers\.json|no-leader/g)?.join(), advice)
  }
})
