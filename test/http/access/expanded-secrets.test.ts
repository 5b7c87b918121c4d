// Values from `${file:PATH}` and from the environment, which no response may show.
import t from 'tap'
import { serve } from '../support/serve.js'

const secret = 'hunter2-hunter2'

void t.test('/v1/agent/problems masks secrets in the subject, the cause and the remedy', async t => {
  const problem = {
    code: 'mirror-refused',
    subject: `a ${secret}`,
    cause: `b ${secret}`,
    remedy: `c ${secret}`,
  } as const
  const { agent, get } = await serve(t, {}, { problems: { of: () => [problem] } })
  agent.expansion.secrets.add(secret)
  t.match(JSON.parse((await get('/v1/agent/problems')).body), [
    { Subject: 'a <hidden>', Cause: 'b <hidden>', Remedy: 'c <hidden>' },
  ])
})
