// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

t.test('the agent sends READY and WATCHDOG to systemd, and script checks do not inherit NOTIFY_SOCKET', async t => {
  const folder = temporaryDirectory(t)
  const notified = path.join(folder, 'told')
  // A stub for systemd-notify, which sends its argument to the socket.
  const program = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >> ${notified}\n`
  fs.writeFileSync(path.join(folder, 'systemd-notify'), program, { mode: 0o755 })
  const agent = await startAgent(t, {
    conf: {
      'env.json': {
        enable_local_script_checks: true,
        check: { name: 'environment', args: ['env'], interval: '10s' },
      },
    },
    env: { PATH: `${folder}:${process.env.PATH ?? ''}`, NOTIFY_SOCKET: '/run/manager', WATCHDOG_USEC: '300000' },
  })
  const messages = (): string[] => fs.readFileSync(notified, 'utf8').trimEnd().split('\n')
  await until('the agent has sent several notifications', () => messages().length > 3)
  t.strictSame(messages().slice(0, 3), ['/run/manager READY=1', '/run/manager WATCHDOG=1', '/run/manager WATCHDOG=1'])
  const output = await until('the check has run', async () => {
    const checks = (await (await agent.api('/v1/agent/checks')).json()) as Record<string, { Output: string }>
    return checks.environment?.Output
  })
  t.match(output, /PATH=/)
  t.notMatch(output, /NOTIFY_SOCKET|WATCHDOG/)
})

t.test('if systemd-notify is not installed, the agent still starts and logs that it cannot notify systemd', async t => {
  const folder = temporaryDirectory(t)
  // The one program that starting an agent here needs.
  fs.symlinkSync('/usr/bin/env', path.join(folder, 'env'))
  const agent = await startAgent(t, { env: { PATH: folder, NOTIFY_SOCKET: '/run/manager' } })
  await until('the failure is logged', () => agent.output().includes('failed to notify the service manager'))
  t.match(agent.output(), /systemd-notify has to be installed/)
})
