import t from 'tap'
import { sendRequest } from './support/send-request.js'
import { serve } from './support/serve.js'

t.test('keep-alive responses announce the idle timeout', async t => {
  const { port } = await serve(t)
  const keepAlive = async (connection: string): Promise<unknown> =>
    (await sendRequest(port, '/v1/status/leader', { headers: { connection } })).headers['keep-alive']
  t.equal(await keepAlive('keep-alive'), 'timeout=120')
  t.equal(await keepAlive('close'), undefined)
})
