import fs from 'node:fs'
import t from 'tap'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'

const printLoadedFiles = `data:text/javascript,
  import { createRequire } from 'node:module';
  process.on('exit', () => console.error(JSON.stringify(Object.keys(createRequire(process.execPath).cache))))`

/** Returns the source files of the code that a command loads. */
async function sourcesOf(...args: readonly string[]): Promise<readonly string[]> {
  const { err } = await run(process.execPath, ['--import', printLoadedFiles, program, ...args])
  return (JSON.parse(err.trim().split('\n').at(-1) ?? '') as string[]).flatMap(file =>
    fs.existsSync(`${file}.map`)
      ? (JSON.parse(fs.readFileSync(`${file}.map`, 'utf8')) as { sources: string[] }).sources
      : file,
  )
}

const agentCode = /node_modules\/(re2js|yaml|pino|prom-client|undici|lmdb|chokidar)\/|src\/(app|store|cluster|http)\//

for (const args of [
  ['validate', 'conf.example'],
  ['reload', '-h'],
  ['lookup', '-h'],
])
  t.test(`muster ${args[0]} loads none of the code that only an agent needs`, async t => {
    const sources = await sourcesOf(...args)
    t.strictSame(
      sources.filter(file => agentCode.test(file)),
      [],
    )
    t.ok(sources.some(file => file.endsWith('src/cli/dispatch.ts')))
    t.equal(
      sources.some(file => file.includes('generated/validators')),
      args[0] === 'validate',
    )
  })
