#!/usr/bin/env node
// Creates a release from the current commit: version, changelog, commit, tag, packages and checksums. Publishes
// nothing, but prints the commands to do so.
//   npm run release -- X.Y.Z             runs the lint and all tests first
//   npm run release -- X.Y.Z --tested    skips them, if they already passed on this commit
//   npm run release -- X.Y.Z --dry-run   checks everything except the tests and prints what it would do
// --node=PATH, once per platform, bundles that Node.js instead of the running one. It must still be supported.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { endOfLifeWarning, selectNodes } from './package/node.mjs'

// npm runs scripts in the root of the project; relative paths are the caller's.
const startedIn = process.env.npm_lifecycle_event === 'release' ? process.env.INIT_CWD : process.cwd()
process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

/** The files that name the current image, package or tag. */
const referringFiles = [
  'packaging/kubernetes/muster.yaml',
  'packaging/ansible/muster/defaults/main.yml',
  'docs/validate.md',
].filter(file => fs.existsSync(file))
/** The files that contain the version. A release changes only these. */
const versionedFiles = [
  'package.json',
  'package-lock.json',
  'client/package.json',
  'src/version.ts',
  ...referringFiles,
  'CHANGELOG.md',
]
const versionFile = 'src/version.ts'
const folder = 'release'

const options = process.argv.slice(2).filter(word => word.startsWith('--'))
const [version = '', ...more] = process.argv.slice(2).filter(word => !word.startsWith('--'))
const unknown = options.filter(word => !/^--(dry-run|tested|node=.+)$/.test(word))
if (version === '' || more.length > 0 || unknown.length > 0)
  fail('usage: npm run release -- X.Y.Z [--tested] [--dry-run] [--node=PATH]')
const nodes = options.flatMap(word =>
  word.startsWith('--node=') ? path.resolve(startedIn, word.slice('--node='.length)) : [],
)
const dryRun = options.includes('--dry-run')
const tag = `v${version}`
const now = new Date()
const today = now.toISOString().slice(0, 10)
/** Packages use the commit time (Unix seconds), so that building from the tag reproduces them. */
const epoch = Math.floor(now.getTime() / 1000)

const { name, version: present } = readJson('package.json')
const changelog = fs.readFileSync('CHANGELOG.md', 'utf8')
const notes = unreleased(changelog)
check()

const steps = [
  ...(options.includes('--tested') ? [] : ['run npm run lint, npm test and npm run test:extended']),
  `write ${version} (now ${present}) to ${versionedFiles.slice(0, -1).join(', ')}`,
  `put ${notes.split('\n').filter(line => line.startsWith('- ')).length} entries of CHANGELOG.md under ${version} (${today})`,
  `make what people install, and its checksums, in ${folder}/ (npm run package)`,
  `commit "release: ${version}" and tag it ${tag}`,
]
if (dryRun) {
  console.log(`would\n${steps.map(step => `  ${step}`).join('\n')}`)
} else {
  // Any failure before the commit restores the files.
  try {
    if (!options.includes('--tested')) {
      run('npm', ['run', 'lint'])
      // A release must not skip tests.
      run('npm', ['test'], { env: { CI: 'true' } })
      run('npm', ['run', 'test:extended'], { env: { CI: 'true' } })
    }
    writeVersion()
    run('npm', ['run', 'package', '--', ...nodes.map(node => `--node=${node}`)], { env: { SOURCE_DATE_EPOCH: epoch } })
    run('git', ['commit', '--quiet', '--message', `release: ${version}`, '--', ...versionedFiles], {
      env: { GIT_COMMITTER_DATE: `${epoch} +0000` },
    })
  } catch (error) {
    spawnSync('git', ['checkout', '--quiet', 'HEAD', '--', ...versionedFiles])
    fs.rmSync(folder, { recursive: true, force: true })
    fail(error.message)
  }
  // Keep lines that start with #, which git would otherwise strip as comments.
  run('git', ['tag', '--annotate', '--cleanup=whitespace', '--file=-', tag], {
    input: `${name} ${version}\n\n${notes}\n`,
  })
  console.log(`
${tag} is made, here only. To send it out:
  git push origin main ${tag}
  npm publish ${folder}/${name}-${version}.tgz
  npm publish ${folder}/${readJson('client/package.json').name}-${version}.tgz
The tag has .github/workflows/release.yml build the packages for all platforms and publish them. To take it back instead:
  git tag --delete ${tag} && git reset --hard HEAD~1`)
}

/** Exits unless all preconditions for a release are met. */
function check() {
  if (!/^\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/.test(version)) fail(`"${version}" is not a version: X.Y.Z`)
  if (isLower(version, present)) fail(`${version} is lower than ${present}, which package.json has`)
  const branch = git('rev-parse', '--abbrev-ref', 'HEAD')
  if (branch !== 'main') fail(`a release is made on main, and this is ${branch}`)
  const changed = git('status', '--porcelain')
  if (changed !== '') fail(`there are changes that are not committed:\n${changed}`)
  if (git('tag', '--list', tag) !== '') fail(`there is a ${tag} already`)
  if (!/^- /m.test(notes)) fail('CHANGELOG.md has no entry under "## Unreleased"')
  try {
    const [warning] = selectNodes(nodes).flatMap(node => endOfLifeWarning(node, now) ?? [])
    if (warning !== undefined) fail(warning)
  } catch (error) {
    fail(error.message)
  }
}

/** Returns the body of the "Unreleased" section. */
function unreleased(text) {
  const [, section] = /^## Unreleased\n([^]*?)(?=^## |$(?![^]))/m.exec(text) ?? []
  if (section === undefined) fail('CHANGELOG.md has no "## Unreleased"')
  return section.trim()
}

function writeVersion() {
  for (const file of ['package.json', 'client/package.json']) writeJson(file, { ...readJson(file), version })
  const lock = readJson('package-lock.json')
  writeJson('package-lock.json', {
    ...lock,
    version,
    packages: { ...lock.packages, '': { ...lock.packages[''], version } },
  })
  const source = fs.readFileSync(versionFile, 'utf8')
  const line = /^export const version = '.*'$/m
  if (!line.test(source)) throw new Error(`${versionFile} has no line "export const version = '...'"`)
  fs.writeFileSync(versionFile, source.replace(line, `export const version = '${version}'`))
  for (const file of referringFiles) {
    const text = fs.readFileSync(file, 'utf8')
    fs.writeFileSync(file, text.replaceAll(/(image: muster:|muster_package: muster_|rev: v)\d[^\s_]*/g, `$1${version}`))
  }
  fs.writeFileSync('CHANGELOG.md', changelog.replace(/^## Unreleased$/m, `## Unreleased\n\n## ${version} (${today})`))
}

/** Whether one version precedes another. A prerelease precedes its release. */
function isLower(one, other) {
  const [a, b] = [one, other].map(text => text.split('-')[0].split('.').map(Number))
  const at = a.findIndex((part, i) => part !== b[i])
  return at < 0 ? one.includes('-') && !other.includes('-') : a[at] < b[at]
}

function readJson(file) {
  return JSON.parse(fs.readFileSync(file, 'utf8'))
}

function writeJson(file, value) {
  fs.writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`)
}

function git(...args) {
  const { status, stdout, stderr } = spawnSync('git', args, { encoding: 'utf8' })
  if (status !== 0) fail(`git ${args.join(' ')}: ${stderr.trim()}`)
  return stdout.trim()
}

/** Runs a command and shows its output. @throws Error if it fails */
function run(program, args, { input = '', env = {} } = {}) {
  const options = { input, stdio: ['pipe', 'inherit', 'inherit'], env: { ...process.env, ...env } }
  const { status, error } = spawnSync(program, args, options)
  if (status !== 0)
    throw new Error(`${program} ${args.join(' ')} failed${error ? `: ${error.message}` : ` with exit code ${status}`}`)
}

function fail(message) {
  console.error(message)
  process.exit(1)
}
