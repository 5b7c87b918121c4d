// @requires coreutils
import fs from 'node:fs'
import t from 'tap'
import { commandEnv } from '../../../src/consumers/template/index.js'
import { Rounds } from '../../../src/consumers/template/rounds.js'
import { pause } from '../../../src/lib/async/pause.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { Rig } from './support.js'

t.jobs = 4

const contents = '{{key "a"}}'
const waitFor = (name: string): string => `for i in $(seq 600); do test -e $DIR/${name} && break; sleep 0.05; done`

t.test('a data change renders all affected templates, then runs their commands once, in declared order', async t => {
  const changes: (string | undefined)[] = []
  const rig: Rig = new Rig(t, { onChanged: () => changes.push(rig.read('runs')) })
  const prepare = { contents, command: 'value=$(cat $DIR/slow); sleep 0.1; printf "prepare $value " >> $DIR/runs' }
  const reload = { contents, command: 'printf "reload " >> $DIR/runs' }
  const slow = { contents, check: 'sleep 0.3; true' }
  rig.api.setKey('a', '1')
  rig.declare({ prepare, reload, again: reload, slow })
  await until('the commands of the first change have run', () => changes.length === 1)
  rig.declare({ reload, again: reload, prepare, slow })
  rig.api.setKey('a', '2')
  await until('the commands of the second change have run', () => changes.length === 2)
  t.strictSame(changes, ['prepare 1 reload ', 'prepare 1 reload reload prepare 2 '])
})

t.test('if data changes while the first of two template commands runs, both finish and then run again', async t => {
  const rig = new Rig(t)
  rig.api.setKey('a', '1')
  rig.declare({
    first: { contents, command: `printf a >> $DIR/runs; ${waitFor('go')}` },
    second: { contents, command: 'printf b >> $DIR/runs' },
  })
  await rig.holds('runs', 'a')
  rig.api.setKey('a', '2')
  await Promise.all([rig.holds('first', '2'), rig.holds('second', '2')])
  fs.writeFileSync(rig.path('go'), '')
  await rig.status('second', ({ isCommandPending }) => !isCommandPending)
  t.equal(rig.read('runs'), 'abab')
})

t.test('a hanging template command does not delay the commands triggered by a later data change', async t => {
  const rig = new Rig(t)
  rig.api.setKey('a', '1')
  rig.declare({
    other: { contents, command: 'cat $DIR/other >> $DIR/runs' },
    hangs: { contents: 'a', command: 'echo > $DIR/started; sleep 100', command_timeout: '100s' },
  })
  await rig.holds('started', '\n')
  rig.api.setKey('a', '2')
  await rig.holds('runs', '12')
})

t.test('a hanging template command delays the commands queued behind it only until its timeout', async t => {
  const rig = new Rig(t)
  rig.declare({
    hangs: { contents: 'a', exec: { command: ['sleep', '100'], timeout: '200ms' } },
    other: { contents: 'a', command: 'echo > $DIR/runs' },
  })
  await rig.holds('runs', '\n')
  t.equal(rig.templates.statusOf(rig.path('hangs'))?.lastCommand?.failure, 'timed out after 200ms')
})

t.test('a template command that has timed out no longer delays other template commands', async t => {
  const clock = new FakeClock()
  const started: string[] = []
  const command = async (args: readonly string[]) => {
    const name = args.at(-1) ?? ''
    started.push(name)
    if (name === 'hangs') await pause(clock, 30_000)
    return { failure: name === 'hangs' ? 'timed out' : '', output: '', hasTimedOut: name === 'hangs' }
  }
  const rounds = new Rounds(clock, { command })
  const declared = new Rig(t).declared({ a: { contents, command: 'hangs' }, b: { contents, command: 'other' } })
  const writes = [...declared.values()].map(({ definition }, position) => {
    const idle = { reads: () => [], rendering: () => undefined, writing: () => undefined }
    return rounds.register({ definition, position: () => position, ...idle }, new AbortController().signal)
  })
  const change = async (): Promise<void> => {
    for (const write of writes) write(() => undefined)
    await clock.advance(100)
  }
  await change()
  t.strictSame(started, ['hangs'])
  await clock.advance(35_000)
  t.strictSame(started, ['hangs', 'other', 'hangs'])
  await change()
  t.strictSame(started, ['hangs', 'other', 'hangs', 'other'])
})

t.test("a restart kills neither a template command with no timeout nor a command's background process", async t => {
  const rig = new Rig(t)
  const late = (name: string): string => `${waitFor('go')}; echo output; echo > $DIR/${name}.done`
  rig.declare({
    daemon: { contents: 'a', command: `(${late('daemon')}) &` },
    endless: { contents: 'a', command: late('endless'), command_timeout: 0 },
  })
  for (const name of ['daemon', 'endless']) await rig.status(name, ({ lastCommand }) => lastCommand?.failure === '')
  await rig.restart()
  fs.writeFileSync(rig.path('go'), '')
  await Promise.all([rig.holds('daemon.done', '\n'), rig.holds('endless.done', '\n')])
})

t.test("template commands and the env template function get the agent's address", async t => {
  const rig = new Rig(t, { connectionEnv: () => ({ CONSUL_HTTP_ADDR: 'a:1' }) })
  const exec = { command: 'echo $CONSUL_HTTP_ADDR $STAGE $OWN > $DIR/env', env: { denylist: 'ST*', custom: ['OWN=x'] } }
  rig.declare({ out: { contents: '{{env "CONSUL_HTTP_ADDR"}}', exec } })
  await Promise.all([rig.holds('out', 'a:1'), rig.holds('env', 'a:1 x\n')])
})

t.test("a template command's environment obeys the options pristine, allowlist, denylist and custom", async t => {
  const none = { isPristine: false, allowlist: [], denylist: [], custom: [] }
  for (const [rules, expected] of [
    [{}, { A1: '1', A2: '2', B: '3', AGENT: 'a' }],
    [
      { isPristine: true, custom: ['B=x=y'] },
      { AGENT: 'a', B: 'x=y' },
    ],
    [
      { allowlist: ['A?'], denylist: ['*[2-4]'] },
      { A1: '1', AGENT: 'a' },
    ],
    [{ allowlist: ['[z-a]', '(', 'A.'], custom: ['AGENT=b'] }, { AGENT: 'b' }],
  ] as const)
    t.strictSame(commandEnv({ A1: '1', A2: '2', B: '3' }, { AGENT: 'a' }, { ...none, ...rules }), expected)
})
