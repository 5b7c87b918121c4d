import t from 'tap'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'

/** Runs a script before the program, with a debugger port that cannot collide with another. */
const withPreload = (script: string) =>
  run(process.execPath, ['--import', `data:text/javascript,process.debugPort = 0; ${script}`, program, 'version'])

t.test('SIGUSR1 does not open the Node.js inspector in a CLI command', async t => {
  const signal = "process.kill(process.pid, 'SIGUSR1'); setTimeout(() => {}, 200)"
  t.match(await withPreload(`process.once('beforeExit', () => { ${signal} })`), { code: 0, err: /^$/ })
})

t.test('the CLI closes a Node.js inspector that was opened while the process was starting', async t => {
  const script = "import i from 'node:inspector'; i.open(0); process.on('exit', () => console.log('at', i.url()))"
  t.match((await withPreload(script)).out, /at undefined\n$/)
})
