// Collects results from tap's parser and prints them. tap's own reporters count assertions, and know only processes.
import fs from 'node:fs'
import { stringify } from 'yaml'

/** `errors` are blocks of text. The file has failed if there is one, whatever the counts of its tests. */
export const emptyResult = name => ({ name, passed: 0, failed: 0, skips: [], errors: [] })

export const ranNothing = ({ passed, failed, skips, errors }) => passed + failed + skips.length + errors.length === 0

/** Observes the process of a task. Returns a function that prints and returns its results, once it has exited. */
export function observe(spawn, { names, flat = false, logs = 'test-logs' }, { grep, 'inspect-brk': isDebugged } = {}) {
  const results = names.map(emptyResult)
  let current = results[0]
  let start = performance.now()
  let output = ''
  const switchTo = next => {
    current.seconds = (performance.now() - start) / 1000
    ;[current, start] = [next, performance.now()]
  }
  spawn.on('process', child => {
    // The inspector prints its address there.
    if (isDebugged) child.stderr.pipe(process.stderr)
    else child.stderr.setEncoding('utf8').on('data', text => (output += text))
    // tap would kill the process a second after its own timeout, before its teardown has stopped the agents.
    child.on('message', message => message.setTimeout > 0 && spawn.setTimeout(message.setTimeout + 30_000))
    // tap waits for the pipes to close, which a process that the test left behind would prevent.
    const closePipes = () => [child.stdout, child.stderr].map(pipe => pipe.push(null))
    child.once('exit', () => setTimeout(closePipes, 10_000).unref())
  })
  spawn.parser.on('extra', text => (output += text))
  spawn.parser.on('comment', line => {
    const next = results.find(({ name }) => line.trim() === `# file: ${name}`)
    if (next !== undefined) switchTo(next)
  })
  if (flat) spawn.parser.on('assert', ({ ok }) => current[ok ? 'passed' : 'failed']++)
  observeTest(spawn.parser, () => current)

  return () => {
    const { exitCode, signal } = spawn.options
    if (spawn.timedOut) current.errors.push('the process timed out')
    else if (signal || (!spawn.passing() && !results.some(({ errors }) => errors.length > 0)))
      current.errors.push(`the process failed with ${signal ? `signal ${signal}` : `exit code ${exitCode ?? 0}`}`)
    switchTo(undefined)
    for (const result of results) {
      const { name, passed, failed, errors, seconds } = result
      if (seconds === undefined) errors.push('the process exited before this file started')
      if (ranNothing(result) && grep !== undefined) continue
      if (ranNothing(result)) errors.push('the file ran no tests')
      const counts = `${passed} passed${failed > 0 ? `, ${failed} failed` : ''}, ${(seconds ?? 0).toFixed(1)} s`
      console.log(`${errors.length > 0 ? 'FAIL' : 'ok  '} ${name}: ${counts}`)
      for (const error of errors) console.log(`\n✖ ${name}: ${error}\n`)
      if (errors.length > 0) saveFailure(logs, name, [...errors, output])
    }
    if (output.trim() !== '') console.log(output.trimEnd().replace(/^/gm, '     | '))
    return results
  }
}

/** Saves what was printed about a failed file, since a random test may not fail again. */
function saveFailure(logs, name, texts) {
  const file = `${logs}/${Date.now()}-${name.replaceAll(/[^\w.]+/g, '-')}.log`
  fs.mkdirSync(logs, { recursive: true })
  fs.writeFileSync(file, [`${name}, TEST_SEED=${process.env.TEST_SEED ?? ''}`, ...texts].join('\n\n'))
  console.log(`This failure is saved in ${file}.`)
}

/** Counts a test that has no subtests, and records failed assertions with the comments of their test. */
function observeTest(parser, currentResult, titles = []) {
  const errors = []
  let hasSubtests = false
  let subtestFailed = false
  const fail = (message, details = '') => {
    const text = `${[...titles, message].join(' > ')}\n${details.replace(/^/gm, '  ')}`.trimEnd()
    errors.push(text)
    currentResult().errors.push(text)
  }
  parser.on('child', child => {
    hasSubtests = true
    const result = currentResult()
    observeTest(child, () => result, [...titles, child.name])
    child.on('complete', ({ ok }) => (subtestFailed = !ok))
  })
  parser.on('assert', ({ ok, name, skip, todo, diag, closingTestPoint }) => {
    if (String(skip).startsWith('filter: ')) return
    if (skip || todo) currentResult().skips.push(`${[...titles, name].join(' > ')}: ${skip || todo}`)
    else if (!ok && !(closingTestPoint && subtestFailed)) fail(name, diag ? format(diag) : '')
  })
  parser.on('complete', ({ ok, failures, plan }) => {
    for (const { tapError } of failures) if (tapError) fail(`incomplete output (${tapError})`)
    if (titles.length === 0) return
    // tap's parser stops at a carriage return. Before the first assertion, it then reports a test that passed.
    if (plan.skipReason === 'no tests found') fail('tap lost the results. Does a comment contain \\r or \\u2028?')
    if (errors.length > 0) currentResult().failed++
    else if (!hasSubtests) currentResult().passed++
    const comments = parser.comments.filter(line => !line.startsWith('# Subtest'))
    if (!ok && comments.length > 0) currentResult().errors.push(`${titles.join(' > ')}\n${comments.join('')}`.trimEnd())
  })
}

/** The diagnostics of an assertion, without the positions in build/ and the listeners of open handles. */
const format = diag =>
  stringify(diag, (key, value) => (['generated', 'events'].includes(key) ? undefined : value), { lineWidth: 0 })
