import t from 'tap'
import { builtProgram } from '../../support/built-program.js'
import { run } from '../../support/run.js'

t.test('a generated private key can be exported during garbage collection without a deadlock', async t => {
  const outcome = await run(process.execPath, ['--gc-interval=200', builtProgram('test/lib/tls/new-keys-program')])
  t.match(outcome, { code: 0, out: 'Ed25519 P-256\n' })
})
