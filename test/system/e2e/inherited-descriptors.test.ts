// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { hideFromChildren } from '../../../src/lib/process/spawn.js'
import { runProcess } from '../../../src/lib/process/process.js'
import { startAgent } from '../../support/agent-process.js'
import { musterProcess as muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** A shell command that atomically writes the open descriptors of `ls` to a file, one per line. */
const list = (file: string): string => `ls -l /proc/self/fd > ${file}.tmp; mv ${file}.tmp ${file}`

/** Returns the targets of a process's descriptors. The one used for the listing is closed before it is read. */
const targets = (folder: string): readonly string[] =>
  fs.readdirSync(folder).flatMap(name => {
    try {
      return [fs.readlinkSync(path.join(folder, name))]
    } catch {
      return []
    }
  })

t.test("child processes inherit none of the agent's file descriptors", async t => {
  const directory = temporaryDirectory(t)
  const file = (name: string): string => path.join(directory, name)
  const agent = await startAgent(t, {
    conf: {
      'all.json': {
        enable_script_checks: true,
        disable_remote_exec: false,
        checks: [{ id: 'listing', name: 'listing', args: ['sh', '-c', list(file('check'))], interval: '10s' }],
        watches: [{ type: 'key', key: 'watched', handler_type: 'script', args: ['sh', '-c', list(file('handler'))] }],
      },
    },
  })
  // Descriptors that this test itself inherited are not the agent's.
  const given = targets('/proc/self/fd')
  await agent.api('/v1/kv/watched', { method: 'PUT', body: 'now' })
  t.match(await muster(['exec', '-wait=2s', '-node=n1', list(file('exec'))], { agent }), { code: 0 })
  t.match(await muster(['lock', 'jobs/a', list(file('lock'))], { agent }), { code: 0 })
  for (const name of ['check', 'handler', 'exec', 'lock']) {
    await until(`the ${name} has run`, () => fs.existsSync(file(name)))
    const found = [...fs.readFileSync(file(name), 'utf8').matchAll(/ (\d+) -> (.*)$/gm)].map(
      ([, number, target = '']) => ({ number: Number(number), target }),
    )
    t.ok(
      found.some(({ number, target }) => number === 1 && target === file(`${name}.tmp`)),
      'the listing includes stdout',
    )
    // Besides stdio, `ls` has the listed directory open. Some OpenSSL builds leak /dev/urandom.
    const more = found.filter(
      ({ number, target }) => number > 2 && !/^\/(?:dev\/(?:null|urandom)|proc\/\d+\/fd)$/.test(target),
    )
    t.strictSame(
      more.filter(({ target }) => !given.includes(target)),
      [],
      name,
    )
    t.ok(
      found.every(({ target }) => !target.startsWith(agent.directory)),
      `${name} has none of the agent's files`,
    )
  }
  t.ok(
    targets(`/proc/${agent.child.pid ?? 0}/fd`).some(target => target.endsWith('/store/data.mdb')),
    'the agent itself has its store open',
  )
})

t.test('hideFromChildren replaces a descriptor with /dev/null in child processes until it is undone', async t => {
  const descriptor = fs.openSync('/proc/self/stat', 'r')
  t.teardown(() => {
    fs.closeSync(descriptor)
  })
  const seen = async (): Promise<string> => {
    const { output } = await runProcess(['readlink', `/proc/self/fd/${descriptor}`], {
      signal: new AbortController().signal,
      timeout: 30_000,
      outputMaxSize: 100,
    })
    return output.text().trim()
  }
  const show = hideFromChildren([descriptor])
  const other = hideFromChildren([descriptor + 5])
  t.equal(await seen(), '/dev/null')
  show()
  show()
  t.equal(await seen(), '', 'Node closes the descriptor on exec')
  other()
})
