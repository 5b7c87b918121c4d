import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import t from 'tap'
import { ReadConnection } from '../../src/http/serve/read-connection.js'
import { until } from '../support/until.js'

const request = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`

void t.test(
  'a client that goes while its request waits gets no answer, and neither does the next connection',
  async t => {
    const asked: string[] = []
    const server = http.createServer((request, response) => {
      asked.push(request.url ?? '')
      response.end(request.url)
    })
    let mayAnswer = (): boolean | Promise<boolean> => true
    const connections: { readonly socket: net.Socket; readonly connection: ReadConnection }[] = []
    const door = net.createServer(socket => {
      const parts = { server, mayAnswer: () => mayAnswer(), giveBack: () => undefined }
      connections.push({ socket, connection: new ReadConnection(socket, parts) })
    })
    await new Promise<void>(resolve => door.listen(0, '127.0.0.1', resolve))
    const { port } = door.address() as AddressInfo
    t.teardown(() => {
      for (const { socket } of connections) socket.destroy()
      door.close()
    })
    const connect = async (): Promise<net.Socket> => {
      const before = connections.length
      const client = net.connect(port, '127.0.0.1').setEncoding('latin1')
      t.teardown(() => client.destroy())
      await until('it is accepted', () => connections.length > before)
      return client
    }

    let decide = (_may: boolean): void => undefined
    mayAnswer = () =>
      new Promise(resolve => {
        decide = resolve
      })
    const gone = await connect()
    gone.write(request('/secret'))
    await until('its request waits', () => connections[0]?.connection.isBusy === true)
    gone.resetAndDestroy()
    await until('it is gone', () => connections[0]?.socket.closed === true)

    mayAnswer = () => true
    const next = await connect()
    let text = ''
    next.on('data', (part: string) => {
      text += part
    })
    decide(true)
    await new Promise(setImmediate)
    next.write(request('/mine'))
    await until('the next is answered', () => text.includes('/mine'))
    t.strictSame(asked, ['/mine'])
    t.notMatch(text, /secret/)
  },
)
