#!/usr/bin/env node
// Makes everything that people install, from what is built of this clone, and a list of checksums, in release/:
//   muster-sd-X.Y.Z.tgz            for npm: the program without Node.js, and the tested version of every dependency
//   muster-sd-client-X.Y.Z.tgz     for npm: what programs ask an agent with (client/)
//   muster-X.Y.Z-PLATFORM.tar.gz   the program with its Node.js, for any Linux with glibc
//   muster_X.Y.Z_ARCHITECTURE.deb  the same for Debian and Ubuntu, with a unit for systemd
//   muster-X.Y.Z-PLATFORM-image.tar.gz   the same for containers; made on Debian or Ubuntu
//   npm run package                                    for this machine, with the Node.js that runs the script
//   npm run package -- --node PATH --node PATH         for the platforms of these builds of Node.js
//   npm run package -- --platform=linux-x64 --kind=deb    these platforms and kinds only: archive, deb, image
// The same commit and Node.js give the same bytes; in images, as long as Debian's packages are the same.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { debianArchitectures, openToAll, writeDebianPackage, writeTarball } from './package/archives.mjs'
import { writeImage } from './package/image.mjs'
import { selectNodes } from './package/node.mjs'
import { run } from './package/registry.mjs'
import { layOutTree } from './package/tree.mjs'

// npm runs scripts in the root of the project; relative paths are the caller's.
const startedIn = process.env.npm_lifecycle_event === 'package' ? process.env.INIT_CWD : process.cwd()
process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))

const target = 'release'
const list = { type: 'string', multiple: true }
const { values } = parseArgs({ options: { platform: list, kind: list, node: list } })
const nodes = chosenNodes()
const kinds = chosen('kind', ['archive', 'image', 'deb'])
if (kinds.includes('image') && spawnSync('apt-get', ['--version']).status !== 0) {
  console.error('images are made of packages of Debian, with apt-get: leave them out with --kind=archive --kind=deb')
  process.exit(1)
}

const { version } = JSON.parse(fs.readFileSync('package.json', 'utf8'))
const epoch = Number(process.env.SOURCE_DATE_EPOCH ?? timeOfCommit())

// What is made here is for everybody to read, and npm packs the files of a clone as they are.
process.umask(0o022)
openToAll(...trackedFiles())
fs.rmSync(target, { recursive: true, force: true })
fs.mkdirSync(target)
// This builds the program, too.
run('npm', ['pack', `--pack-destination=${target}`])
run('npm', ['pack', './client', `--pack-destination=${target}`])
const work = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-package-'))
try {
  for (const node of nodes) {
    const { platform } = node
    console.log(`${platform}: Node.js ${node.version} from ${node.executable}`)
    const tree = path.join(work, platform)
    layOutTree(tree, node)
    if (kinds.includes('archive')) writeTarball(tree, { name: `muster-${version}-${platform}`, epoch, target })
    if (kinds.includes('image')) writeImage(tree, { version, platform, epoch, target })
    // This one takes the tree with it.
    if (kinds.includes('deb')) writeDebianPackage(tree, { version, platform, epoch, target })
  }
} finally {
  fs.rmSync(work, { recursive: true, force: true })
}

const files = fs.readdirSync(target).sort()
const sums = files.map(name => `${sha256(path.join(target, name))}  ${name}\n`)
fs.writeFileSync(path.join(target, 'SHA256SUMS'), sums.join(''))
for (const name of files)
  console.log(`${target}/${name}  ${(fs.statSync(path.join(target, name)).size / 1e6).toFixed(1)} MB`)

/** What an option says, or all there is. Ends the program when that is not known. */
function chosen(option, known) {
  const wanted = values[option] ?? known
  const unknown = wanted.find(one => !known.includes(one))
  if (unknown === undefined) return known.filter(one => wanted.includes(one))
  console.error(`--${option}=${unknown}: there are ${known.join(', ')}`)
  return process.exit(1)
}

/** The Node.js of each platform to package. Exits when one is missing or unsuitable. */
function chosenNodes() {
  const locations = (values.node ?? []).map(location => path.resolve(startedIn, location))
  try {
    return selectNodes(locations, values.platform && chosen('platform', Object.keys(debianArchitectures)))
  } catch (error) {
    console.error(error.message)
    return process.exit(1)
  }
}

function sha256(file) {
  return createHash('sha256').update(fs.readFileSync(file)).digest('hex')
}

/** The files of the repository; none outside of one. */
function trackedFiles() {
  const { stdout } = spawnSync('git', ['ls-files', '-z'], { encoding: 'utf8' })
  return (stdout ?? '').split('\0').filter(name => name !== '' && fs.existsSync(name))
}

/** Seconds since 1970. Zero outside of a repository, where nothing says when this was written. */
function timeOfCommit() {
  const { status, stdout } = spawnSync('git', ['log', '-1', '--format=%ct'], { encoding: 'utf8' })
  return status === 0 ? stdout.trim() : 0
}
