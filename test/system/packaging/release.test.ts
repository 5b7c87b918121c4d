// @requires npm gzip
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { withoutNodeOptions } from '../../support/agent-process.js'
import { run, type RunResult } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { fakeNodeBuild } from './node-builds.js'

const changelog =
  '# Changelog\n\n## Unreleased\n\n### Added\n\n- dns: quicker.\n\n### Fixed\n\n- #7 is gone.\n\n## 0.1.0 (2026-01-02)\n\n- First.\n'

/** The sample's package script, which records the date and flags that it receives. */
const scripts = {
  package:
    'mkdir release && npm pack --pack-destination release && echo $SOURCE_DATE_EPOCH > release/date && echo > release/flags',
}

const manifest = { name: 'sample-sd', version: '0.1.0', files: ['src'], engines: { node: '>=20.19.0' }, scripts }
const tools = ['tools/release.mjs', ...['node', 'elf', 'mach-o', 'pe'].map(name => `tools/package/${name}.mjs`)]
const supportedNode = fakeNodeBuild(t, { text: 'node.js/v99.0.0' })
const retiredNode = fakeNodeBuild(t, { text: 'node.js/v20.20.2' })

interface Repository {
  readonly directory: string
  readonly git: (...args: string[]) => Promise<string>
  readonly release: (...args: string[]) => Promise<RunResult>
  readonly text: (file: string) => string
}

/** Creates a repository with the files that the release script changes, and one commit on main. */
async function repository(t: Test): Promise<Repository> {
  const directory = temporaryDirectory(t)
  const files: Readonly<Record<string, string>> = {
    'package.json': `${JSON.stringify(manifest, null, 2)}\n`,
    'package-lock.json':
      '{"name":"sample-sd","version":"0.1.0","lockfileVersion":3,"packages":{"":{"name":"sample-sd","version":"0.1.0"}}}\n',
    'client/package.json': '{"name":"sample-client","version":"0.1.0"}\n',
    'CHANGELOG.md': changelog,
    'src/version.ts': "export const version = '0.1.0'\n",
    'packaging/kubernetes/muster.yaml': 'image: muster:0.1.0\n',
    '.gitignore': '/release/\n',
    ...Object.fromEntries(tools.map(file => [file, fs.readFileSync(file, 'utf8')])),
  }
  for (const [file, text] of Object.entries(files)) {
    fs.mkdirSync(path.join(directory, path.dirname(file)), { recursive: true })
    fs.writeFileSync(path.join(directory, file), text)
  }
  const env = Object.fromEntries(
    ['AUTHOR', 'COMMITTER'].flatMap(who => [
      [`GIT_${who}_NAME`, 'somebody'],
      [`GIT_${who}_EMAIL`, 'somebody@example.com'],
    ]),
  )
  const git = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await run('git', args, { cwd: directory, env })
    if (code !== 0) throw new Error(`git ${args.join(' ')}: ${err}`)
    return out.trim()
  }
  const release = (...args: string[]): Promise<RunResult> => {
    const node = args.some(arg => arg.startsWith('--node=')) ? [] : [`--node=${supportedNode}`]
    const [command, plain] = withoutNodeOptions('node', ['tools/release.mjs', ...args, ...node])
    return run(command, plain, { cwd: directory, env })
  }
  await git('init', '--quiet', '--initial-branch=main')
  await git('add', '--all')
  await git('commit', '--quiet', '--message', 'all: begin')
  return { directory, git, release, text: file => fs.readFileSync(path.join(directory, file), 'utf8') }
}

t.test('the release script sets the version, updates the changelog, commits, tags and builds packages', async t => {
  const { directory, git, release, text } = await repository(t)
  const { code, out, err } = await release('0.2.0', '--tested')
  t.equal(code, 0, err)

  for (const file of ['package.json', 'package-lock.json', 'client/package.json'])
    t.equal((JSON.parse(text(file)) as { version: string }).version, '0.2.0', file)
  t.match(text('package-lock.json'), /"": \{\s+"name": "sample-sd",\s+"version": "0\.2\.0"/)
  t.equal(text('src/version.ts'), "export const version = '0.2.0'\n")
  t.equal(text('packaging/kubernetes/muster.yaml'), 'image: muster:0.2.0\n')
  t.match(text('CHANGELOG.md'), /^## Unreleased\n\n## 0\.2\.0 \(\d{4}-\d\d-\d\d\)\n\n### Added\n\n- dns: quicker\./m)

  t.equal(await git('log', '--format=%s'), 'release: 0.2.0\nall: begin')
  t.equal(await git('status', '--porcelain'), '', 'everything is committed')
  t.equal(await git('cat-file', '-t', 'v0.2.0'), 'tag', 'an annotated tag')
  t.equal(await git('rev-parse', 'v0.2.0^{commit}'), await git('rev-parse', 'HEAD'))
  t.equal(
    await git('tag', '--list', '--format=%(contents)'),
    'sample-sd 0.2.0\n\n### Added\n\n- dns: quicker.\n\n### Fixed\n\n- #7 is gone.',
  )

  const file = 'release/sample-sd-0.2.0.tgz'
  t.equal(text('release/date').trim(), await git('log', '-1', '--format=%ct'), 'the build date is the commit date')
  t.equal(text('release/flags').trim(), `--node=${supportedNode}`)
  const { out: packed } = await run('tar', ['-xOzf', file, 'package/package.json'], { cwd: directory })
  t.match(packed, /"version": "0\.2\.0"/)
  for (const command of [
    'git push origin main v0.2.0',
    `npm publish ${file}`,
    'npm publish release/sample-client-0.2.0.tgz',
  ])
    t.ok(out.includes(command), command)
})

t.test("the release script's --dry-run prints the steps and changes nothing", async t => {
  const { directory, git, release, text } = await repository(t)
  const { code, out } = await release('0.2.0', '--dry-run')
  t.equal(code, 0)
  for (const step of [
    'npm test',
    'test:extended',
    '0.2.0 (now 0.1.0)',
    '2 entries',
    'npm run package',
    'tag it v0.2.0',
  ])
    t.ok(out.includes(step), step)
  t.equal(await git('status', '--porcelain'), '')
  t.equal(await git('tag', '--list'), '')
  t.equal(text('CHANGELOG.md'), changelog)
  t.notOk(fs.existsSync(path.join(directory, 'release')))
})

t.test('the release script rejects a bad version or repository state and changes nothing', async t => {
  const { directory, git, release } = await repository(t)
  const assertRejected = async (why: RegExp, ...args: string[]): Promise<void> => {
    const { code, err } = await release(...args)
    t.equal(code, 1, String(why))
    t.match(err, why)
  }
  await assertRejected(/usage/)
  await assertRejected(/usage/, '0.2.0', '--force')
  await assertRejected(/not a version/, '0.2')
  await assertRejected(/lower than 0\.1\.0/, '0.0.9')
  await assertRejected(/lower than 0\.1\.0/, '0.1.0-rc.1')
  await assertRejected(
    /Node\.js 20\.20\.2, whose support ended on 2026-04-30/,
    '0.2.0',
    '--dry-run',
    `--node=${retiredNode}`,
  )
  await assertRejected(/failed with exit code 1/, '0.2.0')
  t.equal(await git('status', '--porcelain'), '', 'a failed lint leaves the tree unchanged')

  await git('switch', '--quiet', '--create', 'aside')
  await assertRejected(/made on main, and this is aside/, '0.2.0', '--tested')
  await git('switch', '--quiet', 'main')

  await git('tag', 'v0.2.0')
  await assertRejected(/a v0\.2\.0 already/, '0.2.0', '--tested')
  await git('tag', '--delete', 'v0.2.0')

  fs.appendFileSync(path.join(directory, 'CHANGELOG.md'), '\n')
  await assertRejected(/not committed/, '0.2.0', '--tested')
  fs.writeFileSync(
    path.join(directory, 'CHANGELOG.md'),
    '# Changelog\n\n## Unreleased\n\n### Added\n\n## 0.1.0\n\n- First.\n',
  )
  await git('commit', '--quiet', '--all', '--message', 'changelog: nothing new')
  await assertRejected(/no entry under/, '0.2.0', '--tested')

  fs.writeFileSync(path.join(directory, 'CHANGELOG.md'), changelog)
  fs.writeFileSync(path.join(directory, 'src/version.ts'), '')
  await git('commit', '--quiet', '--all', '--message', 'Remove the version')
  await assertRejected(/has no line/, '0.2.0', '--tested')
  t.equal(await git('status', '--porcelain'), '', 'files that were already written are restored')
  t.equal(await git('tag', '--list'), '')
})

t.test('a package build warns of a Node.js past its end of life, and rejects it with --release', async t => {
  // The unknown kind stops the script before it builds anything.
  const build = (...args: string[]) => run(...withoutNodeOptions('node', ['tools/package.mjs', '--kind=none', ...args]))
  t.match((await build(`--node=${retiredNode}`)).err, /^warning: .* support ended on 2026-04-30.*\n--kind=none/)
  t.matchStrict(await build(`--node=${retiredNode}`, '--release'), { code: 1, err: /^\/.* support ended on .*\n$/ })
  t.match((await build(`--node=${supportedNode}`, '--release')).err, /^--kind=none/)
})
