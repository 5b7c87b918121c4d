import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { EntryLog } from '../../../src/agent/persistence/entry-log.js'
import { Journal } from '../../../src/agent/persistence/journal.js'
import { hostNodeId, replaceNodeId, resolveNodeId } from '../../../src/agent/persistence/node-id.js'
import { noPersistence, openPersistence, type Persistence } from '../../../src/agent/persistence/persistence.js'
import { systemClock, type Timer } from '../../../src/lib/async/clock.js'
import { builtProgram } from '../../support/built-program.js'
import { FakeClock } from '../../support/fake-clock.js'
import { needs } from '../../support/needs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { check, service } from '../definitions.js'

const open = (directory: string, log = new RecordingLog()) => openPersistence(directory, systemClock, log)

t.test('persisted services, checks and statuses are restored, and deleted ones are not', async t => {
  const directory = temporaryDirectory(t)
  const web = service('web/../"1"', {
    tags: ['a'],
    meta: { b: 'c' },
    taggedAddresses: { lan: { address: '10.0.0.1', port: 1 } },
    token: 't',
    mesh: { proxy: { Mode: 'x' } },
    checks: [
      check('http', {
        kind: {
          type: 'http',
          url: 'http://127.0.0.1/',
          method: 'GET',
          header: { host: ['x'] },
          body: '',
          disableRedirects: false,
          interval: 1000,
          timeout: 10,
          tlsServerName: '',
          tlsSkipVerify: false,
        },
        deregisterCriticalServiceAfter: 60_000,
        written: { HTTP: 'http://127.0.0.1/' },
      }),
    ],
  })
  const first = open(directory)
  await Promise.all([
    first.putService(web),
    first.putService(service('gone')),
    first.putCheck(check('lone')),
    first.putMarker('_node_maintenance', '', 'move', 7),
  ])
  await Promise.all([first.deleteService('gone'), first.deleteService('never was')])
  first.setStatus('lone', { status: 'passing', output: 'ok', reported: true, expires: 5, since: 4 })
  first.setStatus('forgotten', { status: 'passing', output: '', reported: true })
  first.setStatus('forgotten', undefined)
  first.lastGood.set('conf/a.json', '{}')
  first.lastGood.set('conf/b.json', '{"b": "\n"}')
  first.lastGood.set('conf/a.json', undefined)
  await first.close()
  const second = open(directory)
  const restored = second.restore()
  t.strictSame(restored.services, [web])
  t.strictSame(restored.checks.map(each => each.Source).sort(), ['maintenance', 'remote'])
  t.strictSame(
    restored.checks.find(each => each.Source === 'maintenance'),
    { Source: 'maintenance', ServiceID: '', Reason: 'move', Since: 7 },
  )
  t.strictSame(
    [...restored.statuses],
    [['lone', { status: 'passing', output: 'ok', reported: true, expires: 5, since: 4 }]],
  )
  t.strictSame(second.lastGood.all(), [{ path: 'conf/b.json', text: '{"b": "\n"}' }])
  await second.close()
  t.equal(fs.statSync(path.join(directory, 'registered/journal')).mode & 0o777, 0o600, 'definitions may hold tokens')
})

/** Writes one file per entry, as earlier versions did. */
function writeLegacyEntries(directory: string, entries: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(entries)) {
    const file = path.join(directory, name)
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, typeof value === 'string' ? value : JSON.stringify(value))
  }
}

t.test('registrations that an older release saved as one file each are migrated into a single file', async t => {
  const directory = temporaryDirectory(t)
  writeLegacyEntries(directory, {
    'services/1': { Source: 'remote', Service: service('good') },
    'services/2': { Source: 'remote', Service: service('also') },
    'checks/3': { Source: 'remote', Check: check('lone') },
    'checks/4': { Source: 'maintenance', ServiceID: 'good', Reason: 'move' },
    'services/broken': '{"Service": ',
    'services/other-version': '{"Service": {"id": 1}}',
    'services/half.1234tmp': '{',
  })
  const names = (persistence: Persistence) => {
    const { services, checks } = persistence.restore()
    return [services.map(({ id }) => id).sort(), checks.map(({ Source }) => Source).sort()]
  }
  const log = new RecordingLog()
  const first = open(directory, log)
  t.strictSame(names(first), [
    ['also', 'good'],
    ['maintenance', 'remote'],
  ])
  t.strictSame(log.messages('warn'), [
    'skipped an unreadable persisted entry',
    'skipped a persisted entry that is not of this version',
  ])
  await first.discard()
  t.equal(fs.existsSync(path.join(directory, 'services/1')), true, 'a start that failed changes nothing')
  const second = open(directory)
  await second.deleteService('also')
  t.strictSame(fs.readdirSync(path.join(directory, 'services')).sort(), ['broken', 'half.1234tmp', 'other-version'])
  t.strictSame(fs.readdirSync(path.join(directory, 'checks')), ['state'])
  await second.deleteCheck('_service_maintenance:good')
  await second.close()
  const third = open(directory)
  t.strictSame(names(third), [['good'], ['remote']], 'removed entries are not restored')
  await third.close()
})

t.test('the registration files of an older release are migrated at shutdown if no write did so earlier', async t => {
  const directory = temporaryDirectory(t)
  writeLegacyEntries(directory, { 'services/1': { Source: 'remote', Service: service('good') } })
  await open(directory).close()
  t.strictSame(fs.readdirSync(path.join(directory, 'services')), [])
  const again = open(directory)
  t.strictSame(
    again.restore().services.map(({ id }) => id),
    ['good'],
  )
  await again.close()
})

t.test('unreadable lines in the file of saved registrations are skipped, and the file is backed up', async t => {
  const directory = temporaryDirectory(t)
  const file = path.join(directory, 'registered/journal')
  const first = open(directory)
  await first.putService(service('good'))
  await first.close()
  fs.appendFileSync(file, '["service torn",{"Ser')
  const torn = new RecordingLog()
  await open(directory, torn).close()
  t.strictSame(torn.messages('warn'), [], 'a truncated last line was never acknowledged: no warning')
  fs.appendFileSync(file, '\n["service other",{"Service":{"id":1}}]\n')
  const log = new RecordingLog()
  const second = open(directory, log)
  t.strictSame(
    second.restore().services.map(({ id }) => id),
    ['good'],
  )
  t.strictSame(log.messages('warn'), [
    'the registration journal is damaged or has lost content',
    'skipped persisted entries in an unsupported format',
  ])
  await second.putService(service('more'))
  await second.close()
  t.match(fs.readFileSync(`${file}.damaged`, 'utf8'), /"service torn"/)
  t.match(fs.readFileSync(file, 'utf8'), /"service other"/, 'an entry of another version stays')
})

t.test('acknowledged registrations, deregistrations and maintenance mode survive kill -9', async t => {
  const directory = temporaryDirectory(t)
  const child = spawn(process.execPath, [builtProgram('test/agent/persisting-child'), directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let acknowledged = ''
  await new Promise<void>(resolve => {
    child.stdout.on('data', (chunk: Buffer) => {
      acknowledged += chunk.toString()
      if (acknowledged.length > 20_000) child.kill('SIGKILL')
    })
    child.once('close', () => {
      resolve()
    })
  })
  t.equal(child.signalCode, 'SIGKILL')
  const log = new RecordingLog()
  const persistence = open(directory, log)
  const restored = persistence.restore()
  const services = new Set(restored.services.map(each => each.id))
  const checks = new Set(restored.checks.map(each => (each.Source === 'remote' ? each.Check.id : '')))
  const marks = new Set(restored.checks.map(each => (each.Source === 'maintenance' ? each.ServiceID : '')))
  const promised = acknowledged.split('\n').slice(0, -1)
  t.strictSame(
    promised.filter(line => line.startsWith('marked') && !marks.has(line.split(' ')[1] ?? '')),
    [],
  )
  const wrong = promised.filter(line => {
    const [what = '', id = ''] = line.split(' ')
    const there = [services.has(id), checks.has(`check-${id}`)]
    // A removal that was started but not acknowledged may have happened.
    if (what === 'put') return !promised.includes(`removing ${id}`) && there.includes(false)
    return what === 'gone' && there.includes(true)
  })
  t.ok(promised.some(line => line.startsWith('gone')))
  t.strictSame(wrong, [])
  t.strictSame(log.messages('warn'), [])
  await persistence.close()
})

t.test('the file of saved check statuses is written in batches, is compacted, and tolerates truncation', async t => {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const file = path.join(temporaryDirectory(t), 'deep/journal')
  const journal = new Journal(file, clock, log)
  journal.set('a', 1)
  journal.set('b', { text: 'line\nline' })
  t.equal(fs.existsSync(file), false, 'changes are batched')
  await clock.advance(500)
  await journal.flush()
  t.equal(fs.readFileSync(file, 'utf8').split('\n').length, 3)
  journal.set('a', 1)
  await journal.flush()
  t.equal(fs.readFileSync(file, 'utf8').split('\n').length, 3, 'an equal value costs no write')
  const large = 'x'.repeat(10_000)
  for (let round = 0; round < 300; round++) {
    journal.set('a', `${round}${large}`)
    await journal.flush()
  }
  t.ok(fs.statSync(file).size < 2_000_000, 'the file is compacted when most of it is outdated')
  await journal.close()
  journal.set('late', 1)
  fs.appendFileSync(file, '["b"]\n["c",3]\n["torn",')
  const again = new Journal(file, clock, log)
  t.strictSame(again.entries(), [
    ['a', `299${large}`],
    ['c', 3],
  ])
  again.set('d', 4)
  await again.close()
  const last = new Journal(file, clock, log)
  t.strictSame(
    last.entries().map(([key]) => key),
    ['a', 'c', 'd'],
    'a truncated line does not corrupt later entries',
  )
  await last.close()
  t.strictSame(log.messages('warn'), ['skipped unreadable lines of a state file'])
})

t.test('a failed write of check statuses to disk is logged once and retried until it succeeds', async t => {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const directory = path.join(temporaryDirectory(t), 'd')
  const journal = new Journal(path.join(directory, 'journal'), clock, log)
  fs.rmSync(directory, { recursive: true })
  journal.set('a', 1)
  await journal.flush()
  journal.set('a', 2)
  await clock.advance(15_000)
  await journal.flush()
  t.strictSame(log.messages('error'), ['failed to write a state file; retrying'], 'logged once')
  fs.mkdirSync(directory)
  await clock.advance(5000)
  await journal.flush()
  t.strictSame(log.messages('info'), ['a state file is writable again'])
  await journal.close()
  const again = new Journal(path.join(directory, 'journal'), clock, log)
  t.strictSame(again.entries(), [['a', 2]])
  await again.close()
})

t.test('the node ID is generated once and persisted, and an invalid node-id file is an error', async t => {
  const dataDir = path.join(temporaryDirectory(t), 'data')
  t.equal(
    resolveNodeId({ nodeId: 'ABCDEF00-0000-0000-0000-000000000000', dataDir }),
    'abcdef00-0000-0000-0000-000000000000',
  )
  const made = resolveNodeId({ nodeId: '', dataDir })
  t.match(made, /^[0-9a-f-]{36}$/)
  t.equal(resolveNodeId({ nodeId: '', dataDir }), made)
  t.equal(fs.readFileSync(path.join(dataDir, 'node-id'), 'utf8'), made)
  t.not(resolveNodeId({ nodeId: '', dataDir: '' }), made)
  t.equal(
    resolveNodeId({ nodeId: '', dataDir, disableHostNodeId: false }),
    made,
    'the persisted ID takes precedence over the host ID',
  )
  const file = path.join(dataDir, 'node-id')
  for (const [content, message] of [
    ['garbage', `${file} contains "garbage", which is not a UUID`],
    ['', `${file} is empty`],
    [' \n', `${file} is empty`],
  ] as const) {
    fs.writeFileSync(file, content)
    t.throws(() => resolveNodeId({ nodeId: '', dataDir }), {
      code: 'AGENT_NODE_ID',
      message,
      hint: /delete it to become a new node/,
    })
    t.equal(fs.readFileSync(file, 'utf8'), content, 'the invalid file is not overwritten')
  }
})

/** Records the delay of each timer. */
class DelayClock extends FakeClock {
  readonly delays: number[] = []

  override after(delay: number, run: () => void): Timer {
    this.delays.push(delay)
    return super.after(delay, run)
  }
}

t.test('a failed write of registrations to disk is logged once and retried with backoff until it succeeds', async t => {
  const directory = temporaryDirectory(t)
  const clock = new DelayClock()
  const log = new RecordingLog()
  const persistence = openPersistence(directory, clock, log)
  await persistence.putService(service('gone'))
  const services = path.join(directory, 'registered')
  const away = path.join(directory, 'away')
  fs.renameSync(services, away)
  await t.rejects(persistence.putService(service('web', { port: 1 })), { code: 'ENOENT' })
  await t.rejects(persistence.putService(service('web', { port: 2 })), { code: 'ENOENT' })
  await t.rejects(persistence.putService(service('api')), { code: 'ENOENT' })
  await t.rejects(persistence.deleteService('gone'), { code: 'ENOENT' })
  t.equal(persistence.unsaved(), 3)
  t.strictSame(log.messages('error'), ['failed to persist registrations; retrying'])

  for (let attempt = 1; attempt < 8; attempt++) {
    await clock.advance(clock.delays.at(-1) ?? 0)
    await until('the next attempt is scheduled', () => clock.delays.length > attempt)
  }
  t.strictSame(clock.delays, [1000, 2000, 4000, 8000, 10_000, 10_000, 10_000, 10_000])
  t.equal(log.messages('error').length, 1, 'logged once')
  fs.renameSync(away, services)
  await clock.advance(60_000)
  await until('all entries are saved', () => persistence.unsaved() === 0)
  t.strictSame(log.messages('info'), ['all registrations are persisted again'])
  const again = open(directory)
  t.strictSame(
    again
      .restore()
      .services.map(({ id, port }) => [id, port])
      .sort(),
    [
      ['api', 0],
      ['web', 2],
    ],
    'the latest version of each service is restored, and the deleted service is not',
  )
  await again.close()
  await persistence.close()
})

t.test('a failed write of registrations is retried at shutdown, and logged as lost if it fails again', async t => {
  const directory = temporaryDirectory(t)
  const services = path.join(directory, 'registered')
  for (const isBack of [true, false]) {
    const log = new RecordingLog()
    const persistence = openPersistence(directory, new FakeClock(), log)
    fs.rmSync(services, { recursive: true })
    await t.rejects(persistence.putService(service(isBack ? 'web' : 'db')))
    if (isBack) fs.mkdirSync(services)
    await persistence.close()
    t.equal(fs.existsSync(path.join(services, 'journal')), isBack)
    t.equal(log.messages('error').at(-1)?.includes('will be lost on restart'), !isBack)
  }
})

t.test('without a data directory, registrations are not saved, and last good configs stay in memory', async t => {
  const persistence = noPersistence()
  await persistence.putService(service('web'))
  persistence.lastGood.set('a', '{}')
  t.strictSame(persistence.lastGood.all(), [{ path: 'a', text: '{}' }])
  t.strictSame(persistence.restore().services, [])
  await persistence.close()
})

t.test('the host-based node ID is a hash of the hardware UUID or machine ID', async t => {
  const machine = (files: Readonly<Record<string, string>>) => hostNodeId(Object.values(files))
  const hardware = '4C4C4544-0032-3010-8051-B6C04F4C4D32\n'
  t.equal(
    machine({ '/sys/class/dmi/id/product_uuid': hardware, '/etc/machine-id': 'x' }),
    machine({ '/sys/class/dmi/id/product_uuid': hardware.toLowerCase() }),
  )
  const installation = machine({ '/etc/machine-id': '4c4c4544003230108051b6c04f4c4d32\n' })
  t.match(installation, /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/)
  t.equal(installation, machine({ '/sys/class/dmi/id/product_uuid': hardware }), 'dashes do not affect the ID')
  t.not(installation, hardware.trim().toLowerCase(), 'hashed')
  t.equal(machine({ '/etc/machine-id': 'uninitialized\n' }), undefined)
})

t.test('only registrations that were made under another node name are moved aside as inherited', async t => {
  const directory = temporaryDirectory(t)
  const original = open(directory)
  original.setNodeName('original')
  await Promise.all([original.putService(service('web')), original.putService(service('both'))])
  await original.putMarker('_node_maintenance', '', 'being imaged', undefined)
  await original.close()
  const clone = open(directory)
  clone.setNodeName('clone')
  await Promise.all([clone.putService(service('both')), clone.putService(service('own'))])
  const file = path.join(directory, 'inherited.json')
  t.equal(await clone.moveInheritedTo(file), 2)
  await clone.discard()
  const restarted = open(directory)
  const { services, checks } = restarted.restore()
  await restarted.close()
  t.strictSame([services.map(({ id }) => id).sort(), checks], [['both', 'own'], []])
  const moved = JSON.parse(fs.readFileSync(file, 'utf8')) as object
  t.strictSame(Object.keys(moved), ['service web', 'check _node_maintenance'])
})

t.test(
  'the directories of the node ID, the registrations and the check states are private',
  needs('Linux'),
  async t => {
    const id = temporaryDirectory(t)
    const entries = temporaryDirectory(t)
    const states = temporaryDirectory(t)
    resolveNodeId({ nodeId: '', dataDir: `${id}/new` })
    await new EntryLog(`${entries}/new/journal`, systemClock, new RecordingLog()).close()
    await new Journal(`${states}/new/journal`, systemClock, new RecordingLog()).close()
    for (const parent of [id, entries, states]) t.equal(fs.statSync(`${parent}/new`).mode & 0o777, 0o700)
  },
)

t.test('a replaced node ID is the one of the next start', async t => {
  const settings = { nodeId: '', dataDir: temporaryDirectory(t) }
  const before = resolveNodeId(settings)
  const replaced = replaceNodeId(settings.dataDir)
  t.not(replaced, before)
  t.equal(resolveNodeId(settings), replaced)
})

t.test('a registration is not appended to a line that has lost its end', async t => {
  const file = path.join(temporaryDirectory(t), 'journal')
  for (const key of ['a', 'b']) {
    const log = new EntryLog(file, systemClock, new RecordingLog())
    await log.put(key, 1)
    await log.close()
    fs.truncateSync(file, fs.statSync(file).size - 1)
  }
  const log = new EntryLog(file, systemClock, new RecordingLog())
  t.strictSame(Object.fromEntries(log.entries()), { a: 1, b: 1 })
  await log.close()
})
