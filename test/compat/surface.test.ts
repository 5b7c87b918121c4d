import fs from 'node:fs'
import t from 'tap'
import { program } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { ReleaseAgent } from './agent.js'
import { declaredSurface } from './declared-surface.js'
import { observedSurface } from './observed-surface.js'
import { previousRelease } from './releases.js'
import { missingEntries } from './removals.js'
import { aclSettings, managementToken } from './sample-data.js'

const file = 'test/compat/surface.txt'
const heading = `# The public surface of ${previousRelease.version}, written by "npm run surface".`

/** Drops the lines that a more specific line implies, as `config ports.dns integer` implies `config ports.dns`. */
function mostSpecific(lines: ReadonlySet<string>): readonly string[] {
  const implied = new Set([...lines].flatMap(line => /^(.*)(?: \w+|\.[^.]*|\[\])$/.exec(line)?.[1] ?? []))
  return [...lines].filter(line => !/^(json|config) /.test(line) || !implied.has(line))
}

function writeSurface(offered: ReadonlySet<string>): void {
  if (fs.readFileSync(file, 'utf8').startsWith(heading))
    throw new Error(`${file} already describes the previous release, and rewriting it would hide removals`)
  fs.writeFileSync(file, `${[heading, ...mostSpecific(offered).toSorted()].join('\n')}\n`)
}

t.test('the changelog names everything public that the previous release has and this build lacks', async t => {
  const directory = temporaryDirectory(t)
  const agent = new ReleaseAgent({ name: 'server', host: await loopbackAddress(), directory, token: managementToken })
  t.teardown(() => agent.stop('SIGKILL'))
  agent.writeConf('agent.json', { ...aclSettings, auto_reload_config: false, reject_api_overrides: false })
  await agent.start(program)
  const env = { MUSTER_HTTP_ADDR: `${agent.host}:8500`, MUSTER_HTTP_TOKEN: agent.token }
  const offered = new Set([
    ...(await declaredSurface()),
    ...(await observedSurface(agent, args => commandLine(args, { env, cwd: directory }))),
  ])
  if (process.env.UPDATE_SURFACE === '1') writeSurface(offered)
  const [firstLine, ...released] = fs.readFileSync(file, 'utf8').trimEnd().split(/\r?\n/)
  t.equal(firstLine, heading, 'surface.txt describes the previous release; after a release, run "npm run surface"')
  const changelog = fs.readFileSync('CHANGELOG.md', 'utf8')
  t.strictSame(
    missingEntries({ version: previousRelease.version, released, offered, changelog }),
    [],
    'restore what is gone, or add these entries under "Unreleased" in CHANGELOG.md, each followed by its upgrade step',
  )
})
