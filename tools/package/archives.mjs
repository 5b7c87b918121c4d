// Builds reproducible archives and Debian packages from an installation tree.
import fs from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { extraDebianPackages } from './node.mjs'
import { run } from './registry.mjs'

/** xz would save a third of the size, but takes ten times as long. */
const compress = 'gzip --no-name'

/**
 * Recursively makes files world-readable, and world-executable if the owner can execute them. Otherwise a restrictive
 * umask on the build machine would carry over into the packages.
 */
export function makeWorldReadable(...paths) {
  if (paths.length > 0) run('chmod', ['--recursive', 'u=rwX,go=rX', ...paths])
}

/** Returns tar options for reproducible output. `epoch` is in Unix seconds. */
export const reproducibleTarOptions = ({ epoch, owner = 0 }) => [
  '--sort=name',
  '--format=gnu',
  `--owner=${owner}`,
  `--group=${owner}`,
  '--numeric-owner',
  `--mtime=@${epoch}`,
]

/** Packs a directory into `NAME.tar.gz`, under the top-level directory NAME and dated `epoch` (Unix seconds). */
export function writeTarball(folder, { name, epoch, target }) {
  const file = path.join(target, `${name}.tar.gz`)
  run('tar', [
    '--create',
    `--file=${file}`,
    `--use-compress-program=${compress}`,
    ...reproducibleTarOptions({ epoch }),
    `--directory=${folder}`,
    `--transform=flags=r;s,^\\.,${name},`,
    '.',
  ])
  return file
}

/** Packs a directory into `NAME.zip`, where NAME is the directory's. Sets the files' times to `epoch` (Unix seconds). */
export function writeZip(folder, { epoch, target }) {
  const cwd = path.dirname(folder)
  const name = path.basename(folder)
  const file = path.resolve(target, `${name}.zip`)
  const entries = filesBelow(folder).map(entry => path.join(name, entry))
  for (const entry of entries) fs.utimesSync(path.join(cwd, entry), epoch, epoch)
  // The format stores local times. -X omits owners and access times, and -@ reads the names in this order.
  run('zip', ['--quiet', '-X', '-@', file], { cwd, input: entries.join('\n'), env: { ...process.env, TZ: 'UTC' } })
  return file
}

export const units = ['muster.service', 'muster-template@.service']

/** Debian requires an address, and the project has no mailbox. The reserved domain shows that. */
const maintainer = 'muster maintainers <noreply@muster.invalid>'

export const debianArchitectures = { 'linux-x64': 'amd64', 'linux-arm64': 'arm64' }

/**
 * Builds a Debian package with the tree as /usr and the systemd units. Moves the tree, so it cannot be used
 * afterwards.
 */
export function writeDebianPackage(tree, { version, platform, epoch, target }) {
  const root = `${tree}-debian`
  fs.rmSync(root, { recursive: true, force: true })
  fs.mkdirSync(root)
  fs.renameSync(tree, path.join(root, 'usr'))
  // These are for the archive: the package names its own program, and postinst creates the user.
  for (const folder of ['systemd', 'sysusers.d']) fs.rmSync(path.join(root, 'usr/lib', folder), { recursive: true })
  for (const unit of units) fs.cpSync(`packaging/systemd/${unit}`, path.join(root, 'usr/lib/systemd/system', unit))
  fs.mkdirSync(path.join(root, 'etc/muster'), { recursive: true })
  // Only the bundled Node.js loads these, so the package does not depend on another.
  run('chmod', ['--recursive', 'a-x,a+X', 'dist', 'node_modules'], { cwd: path.join(root, 'usr/lib/muster') })
  const architecture = debianArchitectures[platform]
  // In Debian versions, a hyphen starts the revision and a tilde sorts first: 1.0.0~rc.1 precedes 1.0.0.
  const debianVersion = version.replace('-', '~')
  const depends = extraDebianPackages(path.join(root, 'usr/lib/muster/node')).map(name => `, ${name}`)
  writeDebianDocuments(root, { version: debianVersion, epoch })
  writeControl(root, { version: debianVersion, architecture, maintainer, depends: depends.join('') })
  makeWorldReadable(root)
  const file = path.join(target, `muster_${debianVersion}_${architecture}.deb`)
  // Level 9 would take three times as long and save 1%.
  run('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z6', '--build', root, file], {
    env: { ...process.env, SOURCE_DATE_EPOCH: String(epoch) },
  })
  fs.rmSync(root, { recursive: true })
  return file
}

/** Adds the files that Debian's policy requires. */
function writeDebianDocuments(root, { version, epoch }) {
  const folder = path.join(root, 'usr/share/doc/muster')
  const bundled = `The licenses of the bundled programs are in /usr/lib/muster: node.LICENSE for Node.js,
dist/THIRD-PARTY-LICENSES.txt for the libraries in muster, and the others with their packages in node_modules.
`
  fs.writeFileSync(path.join(folder, 'copyright'), `${fs.readFileSync('LICENSE', 'utf8')}\n${bundled}`)
  const changelog = `muster (${version}) stable; urgency=medium

  * See /usr/share/doc/muster/CHANGELOG.md.

 -- ${maintainer}  ${new Date(epoch * 1000).toUTCString().replace('GMT', '+0000')}
`
  fs.writeFileSync(path.join(folder, 'changelog.gz'), gzipSync(changelog, { level: 9 }))
  fs.cpSync('packaging/lintian-overrides', path.join(root, 'usr/share/lintian/overrides/muster'))
}

function writeControl(root, values) {
  const files = filesBelow(root)
  const size = Math.ceil(files.reduce((sum, file) => sum + fs.statSync(path.join(root, file)).size, 0) / 1024)
  const folder = path.join(root, 'DEBIAN')
  fs.cpSync('packaging/debian', folder, { recursive: true })
  for (const name of ['postinst', 'prerm', 'postrm']) fs.chmodSync(path.join(folder, name), 0o755)
  const template = fs.readFileSync(path.join(folder, 'control'), 'utf8')
  const control = template.replaceAll(/\$\{(\w+)\}/g, (_, name) => String({ ...values, size }[name]))
  fs.writeFileSync(path.join(folder, 'control'), control)
}

/** Returns the sorted relative paths of all files under a directory. */
const filesBelow = folder =>
  fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => !entry.isDirectory())
    .map(entry => path.relative(folder, path.join(entry.parentPath, entry.name)))
    .sort()
