// A child process of the test run: one that runs node, is ended when it takes too long.
import { spawn } from 'node:child_process'

/** How long a process may take to end itself after SIGTERM, in seconds. */
const graceSeconds = 30

/** How long output may still come after the end: what the process started and left behind may hold its output open. */
const outputMs = 2000

const children = new Set()
process.once('exit', () => {
  for (const child of children) child.kill('SIGKILL')
})
for (const [signal, code] of [
  ['SIGINT', 130],
  ['SIGTERM', 143],
])
  process.once(signal, () => process.exit(code))

/**
 * Runs node with `args`; resolves when it has ended, with exit code or signal, output, what it wrote to descriptor 3
 * (`report`), seconds, and whether it was ended for running longer than `maxSeconds`. `wrapper` is a command that execs
 * its arguments.
 */
export function runProcess(args, { maxSeconds, env = {}, wrapper = [] }) {
  return new Promise((resolve, reject) => {
    const begun = performance.now()
    const [program, ...words] = [...wrapper, process.execPath, ...args]
    const child = spawn(program, words, {
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
      // Every Node.js that is started would read them, which takes twice as long as the rest of its start.
      env: { ...process.env, NODE_EXTRA_CA_CERTS: '', ...env },
    })
    children.add(child)
    const texts = { stdout: '', stderr: '', report: '' }
    for (const [name, stream] of [
      ['stdout', child.stdout],
      ['stderr', child.stderr],
      ['report', child.stdio[3]],
    ])
      stream.setEncoding('utf8').on('data', chunk => {
        texts[name] += chunk
      })
    let late = false
    // At SIGTERM tap says what is still open.
    const term = setTimeout(() => {
      late = true
      child.kill('SIGTERM')
    }, maxSeconds * 1000)
    const kill = setTimeout(() => child.kill('SIGKILL'), (maxSeconds + graceSeconds) * 1000)
    child.once('error', reject)
    child.once('exit', (code, signal) => {
      const seconds = (performance.now() - begun) / 1000
      children.delete(child)
      clearTimeout(term)
      clearTimeout(kill)
      const done = () => {
        clearTimeout(soon)
        for (const stream of child.stdio) stream?.destroy()
        resolve({ ...texts, code, signal, seconds, late })
      }
      const soon = setTimeout(done, outputMs)
      child.once('close', done)
    })
  })
}
