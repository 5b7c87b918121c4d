import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { dataFormat } from '../../src/store/data-format.js'
import { program } from '../support/agent-process.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { ReleaseAgent } from './agent.js'
import { unpack } from './archive.js'
import { fixtureOf, nameOf, releases, type Release } from './releases.js'
import { losses, managementToken, readAgent, readCatalog, untilContains } from './sample-data.js'

/** Creates an agent on the directories that a release wrote. */
async function unpacked(t: Test, release: Release, name: 'server' | 'client'): Promise<ReleaseAgent> {
  const root = temporaryDirectory(t)
  unpack(path.join(fixtureOf(release), 'agents.tar.gz'), root, name)
  const token = release.hasAcls && name === 'server' ? managementToken : undefined
  const agent = new ReleaseAgent({ name, host: await loopbackAddress(), directory: path.join(root, name), token })
  t.teardown(() => agent.stop('SIGKILL'))
  return agent
}

const expectedOf = (release: Release) =>
  JSON.parse(fs.readFileSync(path.join(fixtureOf(release), 'expected.json'), 'utf8')) as Record<string, unknown>

t.test('the releases used in the upgrade tests cover every version of the on-disk data format', async t => {
  const formats = Array.from({ length: dataFormat }, (_, at) => at + 1)
  t.strictSame([...new Set(releases.map(({ format }) => format))], formats)
})

for (const release of releases) {
  const expected = expectedOf(release)

  t.test(
    `a server loads all data from a data directory written by release ${nameOf(release)}, also after a restart`,
    async t => {
      const server = await unpacked(t, release, 'server')
      for (const start of ['first', 'second']) {
        await server.start(program)
        t.ok(await untilContains('the catalog is intact', expected.catalog, () => readCatalog(server)), start)
        t.strictSame(losses(expected.server, await readAgent(server)), [], start)
        t.strictSame(await server.ports('web.service.consul'), [80], 'the last good content of a broken file')
        await server.stop('SIGKILL')
      }
    },
  )

  t.test(`an agent of ${nameOf(release)} that became a client by joining stays a client after an upgrade`, async t => {
    const client = await unpacked(t, release, 'client')
    await client.start(program, '/v1/agent/services')
    t.ok(await untilContains('the local entries are intact', expected.client, () => readAgent(client)))
  })

  t.test(`a server restores all data from a snapshot saved by release ${nameOf(release)}`, async t => {
    const server = await unpacked(t, release, 'server')
    for (const name of ['data', 'conf/web.json']) fs.rmSync(path.join(server.directory, name), { recursive: true })
    await server.start(program)
    const snapshot = path.join(fixtureOf(release), 'catalog.snap')
    t.hasStrict(await server.command(program, ['snapshot', 'restore', snapshot]), { code: 0 })
    // A restore gives every entry new indexes.
    const withoutIndexes: unknown = JSON.parse(JSON.stringify(expected.catalog), (key, value: unknown) =>
      /^(Create|Modify)Index$/.test(key) ? undefined : value,
    )
    t.ok(await untilContains('the catalog is intact', withoutIndexes, () => readCatalog(server)))
  })
}

t.test(
  'a data directory records its format version, and a directory with a newer format is rejected unmodified',
  async t => {
    const server = await unpacked(t, releases[0], 'server')
    const data = path.join(server.directory, 'data')
    const marker = path.join(data, 'format.json')
    const contents = () => execFileSync('tar', ['-c', '--sort=name', '.'], { cwd: data, maxBuffer: 2 ** 26 })
    for (const [text, message] of [
      [
        '{"format":99,"muster":"7.0.0"}',
        /exited with 1: .*data directory data has format 99, written by muster 7\.0\.0/,
      ],
      ['{"form', /exited with 1: .*data directory data has a damaged format marker in data\/format\.json/],
    ] as const) {
      fs.writeFileSync(marker, text)
      const before = contents()
      await t.rejects(server.start(program), message)
      t.ok(contents().equals(before))
    }
    fs.rmSync(marker)
    await server.start(program)
    t.hasStrict(JSON.parse(fs.readFileSync(marker, 'utf8')), { format: dataFormat })
  },
)
