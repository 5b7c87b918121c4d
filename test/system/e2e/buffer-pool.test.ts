import t from 'tap'
import { program } from '../../support/agent-process.js'
import { run } from '../../support/run.js'

void t.test('a small buffer retains at most about 8 KiB on every Node.js', async t => {
  const lastOfMany = 'Array.from({ length: 100 }, () => Buffer.allocUnsafe(1000)).at(-1)'
  const script = `process.on('exit', () => console.error(String(${lastOfMany}.buffer.byteLength)))`
  const { err } = await run(process.execPath, ['--import', `data:text/javascript,${script}`, program, 'version'])
  t.equal(Math.round(Number(err) / 1024), 8)
})
