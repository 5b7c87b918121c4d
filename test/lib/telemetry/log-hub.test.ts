import { Writable } from 'node:stream'
import t from 'tap'
import { formatText } from '../../../src/lib/telemetry/log-format.js'
import { createLogHub, type LogHubOptions, type LogLine } from '../../../src/lib/telemetry/index.js'
import { SecretValues } from '../../../src/lib/text/secret-values.js'
import { FakeClock } from '../../support/fake-clock.js'
import fc from '../../support/fast-check.js'
import { until } from '../../support/until.js'

const time = '1970-01-12T13:46:40.000Z'

function setup(options: Partial<LogHubOptions> = {}) {
  const lines: string[] = []
  const stream = new Writable({
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      lines.push(chunk)
      done()
    },
  })
  const clock = new FakeClock()
  const hub = createLogHub({ level: 'info', json: false, colors: false, stream, clock, ...options })
  return { hub, lines, stream, clock }
}

void t.test('text log lines have a time, level, component, message and fields', async t => {
  const { hub, lines } = setup({ level: 'trace' })
  const dns = hub.root.child('dns')
  hub.root.info('started')
  dns.trace('a')
  dns.debug('b %s')
  dns.child('udp').info('listening', { address: '127.0.0.1:8600', seconds: 0.5, ok: true })
  dns.warn('odd', {
    text: 'two words',
    quote: 'a"b',
    empty: '',
    list: [1, 'x'],
    none: undefined,
    error: new Error('broken\npipe'),
  })
  dns.error('line one\nline two\u001b[31m', { token: 'abc' })
  t.strictSame(lines, [
    `${time} [INFO]  started\n`,
    `${time} [TRACE] dns: a\n`,
    `${time} [DEBUG] dns: b %s\n`,
    `${time} [INFO]  dns.udp: listening: address=127.0.0.1:8600 seconds=0.5 ok=true\n`,
    `${time} [WARN]  dns: odd: text="two words" quote="a\\"b" empty="" list=[1,"x"] error="broken\\npipe"\n`,
    `${time} [ERROR] dns: line one\\nline two\\u001b[31m: token=<hidden>\n`,
  ])
  await hub.close()
  hub.root.error('too late')
  t.equal(lines.length, 6)
})

void t.test('JSON log lines have a level, timestamp, module, message and masked fields', async t => {
  const { hub, lines } = setup({ json: true, colors: true })
  hub.root.child('http').warn('slow', { seconds: 2, path: '/v1/kv/a?token=x' })
  hub.root.info('plain')
  t.strictSame(
    lines.map(line => JSON.parse(line) as unknown),
    [
      {
        '@level': 'warn',
        '@timestamp': time,
        '@module': 'http',
        'seconds': 2,
        'path': '/v1/kv/a?token=<hidden>',
        '@message': 'slow',
      },
      { '@level': 'info', '@timestamp': time, '@message': 'plain' },
    ],
  )
  await hub.close()
})

void t.test('only the level of a log line is colored', async t => {
  const { hub, lines } = setup({ colors: true })
  hub.root.info('x')
  t.strictSame(lines, [`${time} \u001b[32m[INFO] \u001b[0m x\n`])
  await hub.close()
})

void t.test('a log line never contains control characters, whatever is logged', t => {
  fc.assert(
    fc.property(
      fc.string({ unit: 'binary' }),
      fc.string({ unit: 'binary' }),
      fc.string({ unit: 'binary' }),
      (message, name, value) =>
        !/\p{Cc}/u.test(
          formatText({
            '@level': 'info',
            '@timestamp': 't',
            '@message': message,
            [`k${name}`]: value,
            'list': [value],
          }),
        ),
    ),
  )
  t.end()
})

void t.test('a change of the log level also applies to existing loggers', async t => {
  const { hub, lines } = setup()
  const part = hub.root.child('part')
  part.debug('1')
  hub.setLevel('debug')
  part.debug('2')
  hub.setLevel('error')
  part.warn('3')
  t.strictSame(
    lines.map(line => line.trim().at(-1)),
    ['2'],
  )
  await hub.close()
})

void t.test('log listeners receive lines asynchronously', t => {
  void t.test('a log listener has its own level, and gets each line as text and JSON', async t => {
    const { hub, lines } = setup()
    const received: LogLine[] = []
    const subscription = hub.subscribe('debug', line => {
      received.push(line)
    })
    const part = hub.root.child('part')
    part.trace('no')
    part.debug('yes', { n: 1 })
    t.strictSame(received, [], 'never from within the logging call')
    await until('the listener has received a line', () => received.length === 1)
    t.match(received[0], { level: 'debug', text: `${time} [DEBUG] part: yes: n=1` })
    t.match(JSON.parse(received[0]?.json ?? ''), { '@message': 'yes', 'n': 1 })
    t.strictSame(lines, [], 'the log stream retains its own level')
    part.debug('on its way')
    subscription.close()
    part.debug('after')
    await new Promise(setImmediate)
    await new Promise(setImmediate)
    t.equal(received.length, 1)
    await hub.close()
  })
  void t.test('a log listener loses lines beyond its backlog limit, and is notified how many it lost', async t => {
    const { hub } = setup({ level: 'error' })
    const received: LogLine[] = []
    hub.subscribe('info', line => {
      received.push(line)
    })
    for (let i = 0; i < 2000; i++) hub.root.info(String(i))
    await until('the listener has received a line', () => received.length > 0)
    t.equal(received.length, 1025)
    t.match(received.at(-1), { level: 'warn', text: /left out.*count=976$/ })
    hub.root.info('next')
    await until('the listener has received the next line', () => received.length === 1026)
    await hub.close()
  })
  void t.test('a log listener that logs does not hang the process', async t => {
    const { hub } = setup({ level: 'error' })
    let received = 0
    hub.subscribe('info', () => {
      received++
      hub.root.info('echo')
    })
    hub.root.info('first')
    await until('the listener has received its own lines', () => received > 5)
    await hub.close()
    const after = received
    await new Promise(setImmediate)
    t.equal(received, after)
  })
  t.end()
})

void t.test('logging to a broken stream writes nothing and does not throw', async t => {
  const { hub, lines, stream } = setup()
  stream.destroy(new Error('EPIPE'))
  await new Promise(setImmediate)
  hub.root.info('into the void')
  t.strictSame(lines, [])
  await hub.close()
})

void t.test("a child logger masks known secrets in a line's message and fields", async t => {
  const secrets = new SecretValues()
  secrets.add('hunter2-hunter2')
  const { hub, lines } = setup({ secrets })
  hub.root.child('dns').info('a hunter2-hunter2', { b: 'hunter2-hunter2' })
  await until('the line is written', () => lines.length > 0)
  t.match(lines.join(''), /a <hidden>.*b=.*<hidden>/)
})
