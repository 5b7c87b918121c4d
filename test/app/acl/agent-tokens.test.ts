import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { settingsWith } from '../../http/support/settings.js'
import { RecordingLog } from '../../support/recording-log.js'
import type { Settings } from '../../../src/config/index.js'
import { AgentTokens } from '../../../src/app/acl/agent-tokens.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

type Acl = Settings['acl']

const { acl: plain } = settingsWith()

/** Opens the agent's tokens as a start with these settings would. */
function start(
  dataDir: string,
  persistence: Acl['tokenPersistence'],
  tokens: Partial<Acl['tokens']> = {},
): { readonly tokens: AgentTokens; readonly log: RecordingLog } {
  const log = new RecordingLog()
  const acl = { ...plain, enabled: true, tokenPersistence: persistence, tokens: { ...plain.tokens, ...tokens } }
  return { tokens: new AgentTokens(settingsWith({ dataDir, acl }), log), log }
}

const fileIn = (dataDir: string): string => path.join(dataDir, 'acl-tokens.json')
const read = (dataDir: string): unknown => JSON.parse(fs.readFileSync(fileIn(dataDir), 'utf8'))

void t.test("an agent's unset ACL tokens fall back to its default token, and changes notify listeners", async t => {
  const { tokens } = start('', 'none', { default: 'd' })
  const all = ({ agent, configFileServiceRegistration, dns, agentRecovery }: AgentTokens) => [
    agent,
    configFileServiceRegistration,
    dns,
    agentRecovery,
  ]
  t.strictSame(all(tokens), ['d', 'd', 'd', ''])
  let notifications = 0
  const listening = tokens.onSet(() => notifications++)
  await tokens.set('agent', 'a', false)
  await tokens.set('agent', 'a', false)
  await tokens.set('default', '', false)
  t.strictSame(all(tokens), ['a', '', '', ''], 'a cleared token does not revert to the configured value')
  t.equal(notifications, 2, 'setting the same token again notifies no listener')
  const reloaded = (replication: string) =>
    settingsWith({ acl: { ...plain, tokens: { ...plain.tokens, default: 'd', replication } } })
  for (const secret of ['r', 'r']) tokens.update(reloaded(secret))
  t.strictSame([tokens.replication, notifications], ['r', 3], 'only a reload that changes a token notifies')
  let finish = (): void => undefined
  const slow = tokens.onSet(
    () =>
      new Promise<void>(resolve => {
        finish = resolve
      }),
  )
  let isSet = false
  const setting = tokens.set('dns', 'n', false).then(() => (isSet = true))
  await new Promise(setImmediate)
  t.notOk(isSet, 'set() waits for its listeners')
  finish()
  await setting
  slow.close()
  t.equal(notifications, 4)
  listening.close()
  tokens.update(reloaded('s'))
  t.equal(notifications, 4)
})

void t.test('agent ACL tokens set at runtime survive a restart and override the configured tokens', async t => {
  const dataDir = temporaryDirectory(t)
  const first = start(dataDir, 'all').tokens
  for (const kind of ['default', 'agent', 'agentRecovery', 'replication', 'dns'] as const)
    t.ok(await first.set(kind, `${kind}-secret`, false))
  t.strictSame(read(dataDir), {
    default: 'default-secret',
    agent: 'agent-secret',
    agent_master: 'agentRecovery-secret',
    replication: 'replication-secret',
    dns: 'dns-secret',
  })
  assertPrivateMode(t, fileIn(dataDir))

  const second = start(dataDir, 'all', { agent: 'written', agentRecovery: 'written', dns: 'dns-secret' })
  t.equal(second.tokens.agent, 'agent-secret')
  t.strictSame(
    second.log.lines.map(({ level, fields }) => [level, fields.setting]),
    [
      ['warn', 'acl.tokens.agent_master'],
      ['warn', 'acl.tokens.agent'],
    ],
    'one warning for each overridden token',
  )
  t.notMatch(JSON.stringify(second.log.lines), /written|-secret/)

  await second.tokens.set('agent', '', false)
  t.equal(start(dataDir, 'all', { agent: 'written' }).tokens.agent, 'written', 'clearing unpersists a token')
})

void t.test("the token persistence setting decides which of an agent's ACL tokens are written to disk", async t => {
  const setTokens = async (t: Test, persistence: Acl['tokenPersistence']) => {
    const dataDir = temporaryDirectory(t)
    const { tokens } = start(dataDir, persistence)
    const persisted = [
      await tokens.set('default', 'd1', false),
      await tokens.set('agent', 'a1', true),
      await tokens.set('agent', 'a2', false),
    ]
    return { persisted, file: fs.existsSync(fileIn(dataDir)) ? read(dataDir) : undefined }
  }
  await t.test('with token persistence on, every agent token is persisted', async t => {
    t.strictSame(await setTokens(t, 'all'), { persisted: [true, true, true], file: { default: 'd1', agent: 'a2' } })
  })
  await t.test('by default, an agent token is saved only if the caller opts in or it replaces a saved one', async t => {
    t.strictSame(await setTokens(t, 'on-request'), { persisted: [false, true, true], file: { agent: 'a2' } })
  })
  await t.test('with token persistence off, no agent token is persisted', async t => {
    t.strictSame(await setTokens(t, 'none'), { persisted: [false, false, false], file: undefined })
  })
})

void t.test(
  "a newer Consul's acl-tokens.json is read; an invalid file fails startup without leaking its content",
  async t => {
    const later = temporaryDirectory(t, {
      'acl-tokens.json': '{"agent_recovery": "r", "config_file_service_registration": "c"}',
    })
    const { tokens } = start(later, 'all')
    t.strictSame([tokens.agentRecovery, tokens.configFileServiceRegistration], ['r', 'c'])
    for (const content of ['{"agent": "opensesame"', '["opensesame"]', '{"agent": {"id": "opensesame"}}', ''])
      try {
        fs.writeFileSync(fileIn(later), content)
        start(later, 'all')
        t.fail(`accepted: ${content}`)
      } catch (error) {
        t.match(error, { code: 'AGENT_TOKENS_FILE', message: fileIn(later), hint: 'fix the file' })
        t.notMatch(String(error), 'opensesame')
      }
    t.equal(start(later, 'none').tokens.agent, '', 'with persistence off, the file is not read')
  },
)

void t.test('an agent token that cannot be persisted is still set, and the caller gets an error', async t => {
  const dataDir = path.join(temporaryDirectory(t), 'gone')
  const { tokens } = start(dataDir, 'all')
  await t.rejects(tokens.set('agent', 'a', false), { code: 'AGENT_NOT_SAVED' })
  t.equal(tokens.agent, 'a')
})
