import net from 'node:net'
import t from 'tap'
import { encodeFrames, frameTypes, windowBytes } from '../../../../src/cluster/rpc/multiplex/frames.js'
import { requestUpgrade } from '../../../../src/cluster/rpc/multiplex/upgrade.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { until } from '../../../support/until.js'
import { linkedAgents } from './linked-agents.js'

const frame = (type: number, text: string) => ({ type, id: 1, payload: Buffer.from(text) })
const head = frame(frameTypes.head, '["PUT","/v1/held",["muster-protocol","1-1"]]')

for (const [name, frames] of Object.entries({
  'a head that is not JSON': [frame(frameTypes.head, '[')],
  'a head with a number as a header': [frame(frameTypes.head, '["GET","/v1/a",["a",1]]')],
  'a short acknowledgment': [frame(frameTypes.ack, 'x')],
  'a stream ID that is in use': [head, head],
  'more data than the window allows': [
    head,
    frame(frameTypes.data, 'x'.repeat(windowBytes)),
    frame(frameTypes.data, 'x'),
  ],
}))
  void t.test(`${name} closes the connection, and is logged`, async t => {
    const log = new RecordingLog()
    const { server, held, beat } = await linkedAgents(t, { log })
    const socket = net.connect(server.ports.lan, '127.0.0.1')
    t.teardown(() => socket.destroy())
    await requestUpgrade(socket, 'server')
    socket.on('data', () => undefined).write(encodeFrames(frames))
    await until('the connection is closed', () => socket.closed)
    t.ok(held.every(({ destroyed }) => destroyed))
    t.strictSame([log.messages('error'), await beat()], [['failed to serve a cluster connection'], 'ok'])
  })
