import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import t from 'tap'
import { LogFile, type LogFileOptions } from '../../../src/lib/telemetry/log-file.js'
import { createLogHub } from '../../../src/lib/telemetry/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

function setup(folder: string, options: Partial<LogFileOptions> = {}) {
  const clock = new FakeClock()
  const errors: string[] = []
  const make = (): LogFile =>
    new LogFile(
      { path: join(folder, 'app.log'), rotateBytes: 0, rotateDuration: 0, rotateMaxFiles: 0, ...options },
      clock,
      message => {
        errors.push(message)
      },
    )
  return { clock, errors, make, files: () => readdirSync(folder).sort() }
}

void t.test('a log file is named after the configured path, with a timestamp', async t => {
  for (const [path, pattern] of [
    ['app.log', 'app-0001000000000000000.log'],
    ['app', 'app-0001000000000000000.log'],
    ['deep/er/', 'consul-0001000000000000000.log'],
    ['app.x.json', 'app.x-0001000000000000000.json'],
  ] as const) {
    const folder = temporaryDirectory(t)
    const file = new LogFile(
      { path: `${folder}/${path}`, rotateBytes: 0, rotateDuration: 0, rotateMaxFiles: 0 },
      new FakeClock(),
      () => undefined,
    )
    file.write('line')
    file.close()
    t.ok(statSync(join(folder, path.includes('/') ? path : '', pattern)).isFile(), path)
  }
  await Promise.resolve()
})

void t.test('the log file rotates once it reaches the size limit', t => {
  const folder = temporaryDirectory(t)
  const { make, files } = setup(folder, { rotateBytes: 10 })
  const file = make()
  for (const line of ['12345\n', '67890\n', 'abc\n']) file.write(line)
  file.close()
  const [first, second] = files()
  t.equal(files().length, 2)
  t.equal(readFileSync(join(folder, first ?? ''), 'utf8'), '12345\n67890\n')
  t.equal(readFileSync(join(folder, second ?? ''), 'utf8'), 'abc\n')
  t.end()
})

void t.test('the log file rotates once it reaches the age limit', async t => {
  const { clock, make, files } = setup(temporaryDirectory(t), { rotateDuration: 60_000 })
  const file = make()
  file.write('a\n')
  clock.jump(3_600_000)
  await clock.advance(59_999)
  file.write('b\n')
  t.equal(files().length, 1)
  await clock.advance(1)
  file.write('c\n')
  t.equal(files().length, 2)
  file.close()
})

void t.test('rotation retains the configured number of old log files and deletes no others', t => {
  for (const [maxFiles, expected] of [
    [0, 10],
    [2, 3],
    [-1, 1],
  ] as const) {
    const folder = temporaryDirectory(t, {
      'app-notes.log': 'mine',
      'app-20240101.log': 'a copy',
      'other-1.log': 'not ours',
    })
    const { make, files } = setup(folder, {
      rotateBytes: 1,
      rotateMaxFiles: maxFiles,
    })
    const file = make()
    for (let i = 0; i < 10; i++) file.write(`${i}\n`)
    file.close()
    const ours = files().filter(name => /^app-\d{19}\.log$/.test(name))
    t.equal(ours.length, expected)
    t.equal(readFileSync(join(folder, ours.at(-1) ?? ''), 'utf8'), '9\n', 'the newest file remains')
    t.equal(files().length, expected + 3, 'unrelated files remain')
  }
  t.end()
})

void t.test(
  'an unwritable log path fails at startup, and a later failure is reported once until writing resumes',
  t => {
    const folder = temporaryDirectory(t, { file: '' })
    t.throws(() => setup(join(folder, 'file')).make(), {
      code: 'LOG_FILE',
      message: /cannot write the log file .*file.app.log/,
    })
    const inside = join(folder, 'logs')
    const { make, errors, files } = setup(inside, { rotateBytes: 1 })
    const removeLogs = (): void => {
      // On Windows, a deleted file can stay in its directory until it is closed.
      for (const name of files()) renameSync(join(inside, name), join(folder, name))
      rmSync(inside, { recursive: true })
    }
    const file = make()
    file.write('1\n')
    removeLogs()
    writeFileSync(inside, 'in the way')
    file.write('2\n')
    file.write('3\n')
    t.equal(errors.length, 1)
    rmSync(inside)
    mkdirSync(inside)
    file.write('4\n')
    t.strictSame(
      files().map(name => readFileSync(join(inside, name), 'utf8')),
      ['4\n'],
    )
    removeLogs()
    file.write('5\n')
    t.equal(errors.length, 2)
    file.close()
    t.end()
  },
)

void t.test('the log file gets the same lines as the console stream, without colors', async t => {
  const folder = temporaryDirectory(t)
  const written: string[] = []
  const stream = new Writable({
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      written.push(chunk)
      done()
    },
  })
  const hub = createLogHub({
    level: 'info',
    json: false,
    colors: true,
    stream,
    clock: new FakeClock(),
    file: { path: `${folder}/`, rotateBytes: 0, rotateDuration: 0, rotateMaxFiles: 0 },
  })
  hub.root.info('hello')
  hub.root.debug('quiet')
  await hub.close()
  t.equal(readFileSync(join(folder, readdirSync(folder)[0] ?? ''), 'utf8'), '1970-01-12T13:46:40.000Z [INFO]  hello\n')
  t.equal(written.length, 1)
})

void t.test('rotation deletes the oldest file, also after a restart with a clock that was set back', t => {
  const folder = temporaryDirectory(t)
  const { clock, make, files } = setup(folder, { rotateBytes: 1, rotateMaxFiles: 1 })
  for (const lines of [['a'], ['b', 'c']]) {
    const file = make()
    for (const line of lines) file.write(line)
    file.close()
    clock.jump(-86_400_000)
  }
  t.strictSame(
    files().map(name => readFileSync(join(folder, name), 'utf8')),
    ['b', 'c'],
  )
  t.end()
})

void t.test('pruning after a start deletes the oldest files, also behind one that it cannot delete', async t => {
  const folder = temporaryDirectory(t)
  const { make, files, errors } = setup(folder, { rotateMaxFiles: 2 })
  const stuck = `app-${'0'.repeat(19)}.log`
  mkdirSync(join(folder, stuck))
  for (const line of ['a', 'b', 'c', 'd', 'e']) {
    const file = make()
    file.prune()
    file.write(line)
    file.close()
  }
  t.strictSame(
    files().map(name => (name === stuck ? 'stuck' : readFileSync(join(folder, name), 'utf8'))),
    ['stuck', 'c', 'd', 'e'],
  )
  t.match(errors, [/^cannot delete the old log files of /])
})

void t.test('starts that fail before they log anything leave the files as they were', async t => {
  const { make, files } = setup(temporaryDirectory(t), { rotateMaxFiles: 1 })
  const running = make()
  t.teardown(() => {
    running.close()
  })
  running.write('a')
  const before = files()
  for (let attempt = 0; attempt < 3; attempt++) make().close()
  t.strictSame(files(), before)
})
