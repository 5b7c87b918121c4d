// Values from `${file:PATH}` and from the environment, which no response may show.
import t from 'tap'
import { difference } from '../../../src/config/index.js'
import type { HttpServerOptions } from '../../../src/http/index.js'
import { openConf } from '../../config/support.js'
import { report } from '../support/fake-agent.js'
import { serve } from '../support/serve.js'
import { settingsWith } from '../support/settings.js'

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

void t.test('no response about the settings shows a secret in any of them', async t => {
  const { acl } = settingsWith()
  const token = 'the-token-of-the-agent'
  const { agent, get } = await serve(t, { nodeName: secret, acl: { ...acl, tokens: { ...acl.tokens, agent: token } } })
  agent.expansion.secrets.add(secret)
  for (const path of ['config', 'config/settings', 'self']) {
    const body = (await get(`/v1/agent/${path}`)).json() as { readonly DebugConfig?: unknown }
    const shown = JSON.stringify(body.DebugConfig ?? body)
    t.match(shown, '<hidden>', path)
    t.notMatch(shown, new RegExp(`${secret}|${token}`), path)
  }
})

void t.test(
  'a plan, a reload and the problems of declared objects mask secrets in names, causes and hints',
  async t => {
    const diagnostics = [{ severity: 'error', code: 'declared-unreadable', message: secret, hint: secret }] as const
    const declarations = {
      settle: () => Promise.resolve(diagnostics),
      plan: () =>
        Promise.resolve({ diagnostics, changes: [{ op: 'add', kind: 'key', name: secret, location: 'a:1' }] }),
      problemsBehind: () => [{ code: 'declared-unreadable', subject: secret, cause: secret, remedy: secret }],
    } as unknown as HttpServerOptions['declarations']
    const { agent, get, put } = await serve(t, {}, { declarations })
    agent.expansion.secrets.add(secret)
    const { declared } = openConf(t, { 'a.json': { service: { id: secret, name: 'web' } } }).load()
    agent.next = report('applied', { changes: difference(agent.declared, declared) })
    const replies = {
      plan: await get('/v1/agent/plan'),
      reload: await put('/v1/agent/reload'),
      json: await put('/v1/agent/reload?format=json'),
      problems: await get('/v1/declared/problems?type=node&name=db'),
    }
    for (const [name, { body }] of Object.entries(replies)) {
      t.match(body, /hidden/, name)
      t.notMatch(body, secret, name)
    }
  },
)

void t.test('a plan masks secrets in the previews of templates', async t => {
  const previews = [{ destination: secret, origin: 'a:1', diff: { text: `+${secret}`, redacted: '', reads: [] } }]
  const templates = { plan: () => Promise.resolve({ previews }) } as unknown as HttpServerOptions['templates']
  const { agent, get } = await serve(t, {}, { templates })
  agent.expansion.secrets.add(secret)
  t.match((await get('/v1/agent/plan')).json(), { Templates: [{ Destination: '<hidden>', Diff: '+<hidden>' }] })
})
