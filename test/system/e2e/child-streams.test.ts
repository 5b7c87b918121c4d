// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { musterProcess } from '../../support/muster.js'
import { startCommand } from '../../support/running-command.js'
import { until } from '../../support/until.js'

const shell = (script: string): readonly string[] => ['/bin/sh', '-ec', script]

const agent = await startAgent(t, {
  dev: true,
  conf: {
    'commands.json': {
      enable_local_script_checks: true,
      disable_remote_exec: false,
      check: { name: 'streams', interval: '1s', args: shell('echo fine > /dev/stderr') },
      watches: [{ type: 'nodes', args: shell('echo > /dev/stderr; cat /dev/stdin > nodes') }],
    },
  },
})
const file = (name: string): string => path.join(agent.directory, name)

t.test('checks, watch handlers and exec commands can open their stdio by path, as in /dev/stderr', async t => {
  await until('the check passes', async () =>
    (await (await agent.api('/v1/agent/checks')).text()).includes('"fine\\n"'),
  )
  await until('the handler has read its input', () => fs.readFileSync(file('nodes'), 'utf8').includes('"n1"'))
  const exec = startCommand(t, agent, 'exec', 'echo remote > /dev/stderr')
  await until('the remote command has ended', () => exec.out().includes('finished with exit code'))
  t.match(exec.out(), /n1: remote\n[^]*exit code 0/)
  const watch = startCommand(t, agent, 'watch', '-type=nodes', 'cat /dev/stdin; false')
  await watch.exited
  t.match(watch.out(), '"Node":"n1"')
})

t.test("a daemon started by a template's command continues to run after muster template exits", async t => {
  fs.writeFileSync(file('in'), 'a')
  const daemon = `for i in $(seq 600); do test -e go && break; sleep 0.1; done; echo a; sleep 0.1; echo b > /dev/stderr`
  const args = ['template', '-once', '-template', `in:out:echo > /dev/stderr && { (${daemon}; touch alive) & }`]
  t.match(await musterProcess(args, { agent, cwd: agent.directory }), { code: 0 })
  fs.writeFileSync(file('go'), '')
  await until('the daemon has written its output', () => fs.existsSync(file('alive')), 30_000)
})
