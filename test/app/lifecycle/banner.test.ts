import t from 'tap'
import { startAgent } from '../../support/agent-process.js'

const webUiIn = (output: string): string | undefined => /^ +Web UI: (.*)$/m.exec(output)?.[1]

t.test("the startup banner has the web UI's address if the agent serves the UI", async t => {
  const start = (ui: object) => startAgent(t, { conf: { 'agent.json': { ui_config: ui } } })
  const served = await start({ enabled: true, content_path: '/status/' })
  t.equal(webUiIn(served.output()), `http://127.0.0.1:${served.http}/status/`)
  t.match(await (await served.api('/status/')).text(), /<html/i)
  t.equal(webUiIn((await start({ enabled: false })).output()), undefined)
})
