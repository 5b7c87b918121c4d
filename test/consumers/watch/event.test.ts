import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { Watches, watchPlan } from '../../../src/consumers/watch/index.js'
import { RecordingLog } from '../../support/recording-log.js'
import { until } from '../../support/until.js'

void t.test('an event watch passes all existing events to its handler once, and then only new events', async t => {
  const bodies: unknown[] = []
  const handler = http.createServer((request, response) => {
    let text = ''
    request
      .setEncoding('utf8')
      .on('data', (chunk: string) => {
        text += chunk
      })
      .on('end', () => {
        bodies.push(JSON.parse(text))
        response.end()
      })
  })
  await new Promise<void>(resolve => {
    handler.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    handler.closeAllConnections()
    handler.close()
  })

  const event = (id: string) => ({ ID: id, Name: 'deploy' })
  let responses = [
    [event('a'), event('b')],
    [event('a'), event('b'), event('c')],
    [event('b'), event('c')],
    [event('b'), event('c'), event('d'), event('e')],
  ]
  const paths: string[] = []
  const watches = new Watches({
    clock: systemClock,
    log: new RecordingLog(),
    source: {
      get: (path, signal) => {
        paths.push(path)
        const [next, ...rest] = responses
        responses = rest
        if (next !== undefined)
          return Promise.resolve({ status: 200, index: String(100 - responses.length), body: JSON.stringify(next) })
        return new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => {
            reject(new Error('aborted'))
          })
        })
      },
    },
  })
  t.teardown(() => watches.close())
  const { port } = handler.address() as AddressInfo
  const written = {
    type: 'event',
    name: 'deploy',
    handler_type: 'http',
    http_handler_config: { path: `http://127.0.0.1:${port}/` },
  }
  watches.update([watchPlan({ written, origin: { file: 'w.json', line: 1, column: 1 } })])
  await until('the handler has received all events', () => bodies.length === 3 && paths.length === 5)
  t.strictSame(
    bodies,
    [[event('a'), event('b')], [event('c')], [event('d'), event('e')]],
    'an expired event does not trigger the handler',
  )
  t.equal(paths[0], '/v1/event/list?name=deploy')
  t.match(paths[1], /^\/v1\/event\/list\?name=deploy&index=97&wait=/)
})
