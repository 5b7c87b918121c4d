import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { plainly, program } from '../support/agent-process.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'

t.test('a chunk that could not be read is there once it can be', async t => {
  const folder = temporaryDirectory(t)
  const chunks = path.join(folder, 'chunks')
  fs.mkdirSync(chunks)
  fs.copyFileSync(program, path.join(folder, 'muster.js'))
  fs.writeFileSync(path.join(folder, 'package.json'), '{}')
  const main = fs.readdirSync(path.join(path.dirname(program), 'chunks')).find(name => /^main-\w+\.js$/.test(name))
  fs.writeFileSync(
    path.join(chunks, String(main)),
    `const late = () => require('./late.js').word
    try { late() } catch (error) { console.log(error.code) }
    require('node:fs').writeFileSync(process.argv[2], 'exports.word = "there"')
    console.log(late())`,
  )
  const found = await run(...plainly(process.execPath, [path.join(folder, 'muster.js'), path.join(chunks, 'late.js')]))
  t.strictSame(found, { code: 0, out: 'ENOENT\nthere\n', err: '' })
})

/** Runs in a fresh process: V8 refuses what was compiled under other flags, and tests before this one may set some. */
const offerCompiled = String.raw`
  const [source, cachedData] = process.argv.slice(1).map(file => fs.readFileSync(file))
  const script = new vm.Script('(function (exports, require, module) {' + source + '\n})', { cachedData })
  script.cachedDataRejected === false ? 'taken' : 'refused'`

t.test('an agent keeps what was compiled of its program, and the next start can take it', async t => {
  const installed = path.join(temporaryDirectory(t), 'dist')
  fs.cpSync(path.dirname(program), installed, {
    recursive: true,
    filter: name => !/\.map$|^compiled$/.test(path.basename(name)),
  })
  const muster = path.join(installed, 'muster.js')
  const version = (): Promise<{ code: number | null; out: string }> =>
    run(...plainly(process.execPath, [muster, 'version']))
  const compiled = path.join(installed, 'compiled')
  t.match(await version(), { code: 0, out: /^muster v\d/ })

  const options = ['-dev', '-bind=127.0.0.1', '-http-port=0', '-dns-port=0']
  const agent = spawn(...plainly(process.execPath, [muster, 'agent', ...options]), { stdio: 'ignore' })
  const ended = new Promise(resolve => agent.once('exit', resolve))
  t.teardown(() => agent.kill('SIGKILL'))
  const chunk = await until('what was compiled of the agent is kept', () =>
    fs.readdirSync(compiled, { recursive: true }).find(name => /daemon-\w+\.js$/.test(String(name))),
  )
  agent.kill('SIGKILL')
  await ended
  const files = [path.join(installed, 'chunks', path.basename(String(chunk))), path.join(compiled, String(chunk))]
  t.match(await run(...plainly(process.execPath, ['-p', offerCompiled, ...files])), { code: 0, out: /^taken$/m })
  t.match(await version(), { code: 0, out: /^muster v\d/ })

  for (const name of fs.readdirSync(compiled, { recursive: true }).map(String))
    if (name.endsWith('.js')) fs.truncateSync(path.join(compiled, name), 100)
  t.match(await version(), { code: 0, out: /^muster v\d/ }, 'a broken file is passed over')
})
