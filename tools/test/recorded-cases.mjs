// The recorded conformance cases as tasks: those of one area, against one store, follow each other.
import fs from 'node:fs'
import path from 'node:path'
import { runProcess } from './process.mjs'

/** The areas of the recorded cases that this version answers for. */
const areas = [
  'acl',
  'agent',
  'blocking',
  'catalog',
  'config',
  'coordinate',
  'dns',
  'event',
  'examples',
  'health',
  'kv',
  'operator',
  'query',
  'session',
  'snapshot',
  'txn',
]

/**
 * Where the agents of a replay keep everything, or who answers, and what the replay needs to be told for it. `usual`: the areas that every
 * run replays there. Answers of the others come from the catalog, which is the same on every store.
 */
const stores = [
  { store: 'kept by the server itself', flags: [], requires: [], usual: areas },
  {
    store: 'kept in an etcd of someone else',
    flags: ['--etcd'],
    requires: ['etcd'],
    usual: ['blocking', 'catalog', 'kv', 'session', 'txn'],
  },
]

/**
 * Recorded answers that muster gives otherwise on purpose: by file the steps, and why. A step that fails without
 * standing here fails the run, and so does one that stands here and passes.
 */
const decided = {
  // A restart makes nothing critical: the last report of a TTL check counts until its TTL has passed, also for a check
  // that a file declares.
  'config-maintenance.json': [5, 7, 8, 12],
}

const folder = 'test/conformance/cases'

/** How many files of an area follow each other, at most; each has an agent of its own, so others may run beside them. */
const maxFiles = 5

/** How long one replay may take, in seconds: it only ends what hangs. */
const maxSeconds = 600

/** Tasks for each area and store, and one for each file with decided differences. `long`: every area on every store. */
export function recordedCases({ long }) {
  const names = fs.readdirSync(folder).sort()
  const groups = areas.flatMap(area =>
    parts(names.filter(name => areaOf(name) === area && !(name in decided))).map((files, at) => ({
      area,
      group: at === 0 ? area : `${area}, part ${at + 1}`,
      files,
      expected: [],
    })),
  )
  for (const [name, expected] of Object.entries(decided))
    groups.push({ area: areaOf(name), group: path.basename(name, '.json'), files: [name], expected })
  return stores.flatMap(({ store, flags, requires, usual }) =>
    groups
      .filter(({ area }) => long || usual.includes(area))
      .map(({ group, files, expected }) => {
        const name = `recorded cases of ${group}, ${store}`
        return {
          names: [name],
          requires: [...requires, ...(files.some(runsTrue) ? ['coreutils'] : [])],
          run: () => replay(name, files, flags, expected),
        }
      }),
  )
}

/** Whether a file has a script check that starts the program `true`. */
function runsTrue(file) {
  return /"args": ?\["true"/i.test(fs.readFileSync(path.join(folder, file), 'utf8'))
}

function areaOf(file) {
  return file.split(/[-.]/)[0]
}

/** Cuts a list of files into as few pieces as may be, of about the same length. */
function parts(files) {
  const length = Math.ceil(files.length / Math.ceil(files.length / maxFiles))
  return files.flatMap((_, at) => (at % length === 0 ? [files.slice(at, at + length)] : []))
}

async function replay(name, files, flags, expected) {
  const args = [
    '--import',
    './tools/test/usage.mjs',
    'test/conformance/run.mjs',
    '--jobs',
    '1',
    '--agent',
    'node dist/muster.js',
    // A process for each of their hundred commands would cost more than the agents do.
    '--commands',
    'build/test/support/command-line.js',
    ...flags,
  ]
  const { code, stdout, stderr, late, seconds, report } = await runProcess(
    [...args, ...files.map(file => path.join(folder, file))],
    { maxSeconds },
  )
  const [, passed = '0', failed = '0'] = /^(\d+) passed, (\d+) failed$/m.exec(stdout) ?? []
  const steps = [...stdout.matchAll(/^ {3}(\d+) /gm)].map(match => Number(match[1]))
  const asDecided = expected.length > 0 && steps.join() === expected.join()
  const wrong = asDecided ? 0 : Math.max(Number(failed), code === 0 && expected.length === 0 ? 0 : 1)
  const told = `${passed} passed${asDecided ? `, ${expected.length} differ as decided` : ''}, ${seconds.toFixed(1)} s`
  const lines = [`${wrong > 0 ? `FAIL ${name}: ${wrong} failed,` : `ok   ${name}:`} ${told}`]
  if (wrong > 0) {
    if (late) lines.push(`it ran for more than ${maxSeconds} s and was ended`)
    if (expected.length > 0) lines.push(`expected steps ${expected.join(', ')} to differ, and no others`)
    // What a failed case says stands below its line; cases that are well have only their line.
    lines.push(...stdout.split('\n').filter(line => !line.startsWith('ok ') && line.trim() !== ''))
  }
  lines.push(
    ...stderr
      .split('\n')
      .filter(line => line.trim() !== '')
      .map(line => `     | ${line}`),
  )
  return { results: [{ name, passed: Number(passed), failed: wrong, seconds, computing: Number(report) }], lines }
}
