import assert from 'node:assert'
import t from 'tap'
import { KnownServers } from '../../../src/cluster/wan/known-servers.js'
import { serverInfo } from '../membership/samples.js'

const info = serverInfo('s1', 'a')

function withLiveServer() {
  const servers = new KnownServers()
  servers.applyUpdate(info, 'first-hand', 0)
  const known = servers.get(info.id) ?? assert.fail()
  known.lastContactAt = 0
  return { servers, known }
}

void t.test('a report by another server changes the address of a failed server, but not of a live one', async t => {
  const { servers, known } = withLiveServer()
  const moved = { ...info, wanAddress: '192.0.2.9' }
  servers.applyUpdate(moved, 'second-hand', 1)
  t.equal(known.info.wanAddress, info.wanAddress)
  servers.setStatus(known, 'failed', 2)
  servers.applyUpdate(moved, 'second-hand', 3)
  t.equal(known.info.wanAddress, moved.wanAddress)
})

void t.test("a server with a live server's name is added only by its own report", async t => {
  const { servers } = withLiveServer()
  const namesake = serverInfo('s1', 'b')
  t.equal(servers.applyUpdate(namesake, 'second-hand', 1), 'same')
  t.equal(servers.applyUpdate(namesake, 'first-hand', 1), 'new')
})
