// Builds the container image: muster and the few Debian packages that it needs. No container engine is used, because an
// engine would add a random name to each image.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { reproducibleTarOptions, debianArchitectures } from './archives.mjs'
import { extraDebianPackages } from './node.mjs'
import { run } from './registry.mjs'

/** The libraries that Node.js links against, etcd for servers, a shell with utilities for checks, and an init. */
const packages = ['libc6', 'libgcc-s1', 'libstdc++6', 'etcd-server', 'ca-certificates', 'busybox-static', 'tini']
/** Decides the version of etcd, which opens only the data of its own and the previous minor version. */
const suite = 'trixie'

/** A numeric user ID, so that Kubernetes can verify that the container does not run as root. */
const user = 990
const data = '/var/lib/muster'

const second = 1e9

/** The image's default runtime configuration. */
const defaults = {
  User: `${user}:${user}`,
  Env: ['PATH=/usr/bin:/bin'],
  // tini reaps the orphans of script checks, and signals only the agent, which stops its etcd itself. With -s it also
  // works when it is not process 1, as under `docker run --init`.
  Entrypoint: ['tini', '-s', '--', 'muster'],
  Cmd: ['agent', '-config-dir=/etc/muster', `-data-dir=${data}`],
  WorkingDir: data,
  Volumes: { [data]: {} },
  ExposedPorts: Object.fromEntries(
    ['8300/tcp', '8301/tcp', '8302/tcp', '8500/tcp', '8600/tcp', '8600/udp'].map(port => [port, {}]),
  ),
  // Does not depend on the servers, because an agent without them still serves its local data.
  Healthcheck: {
    Test: ['CMD', 'muster', 'ready', '-level=serving', '-quiet'],
    Interval: 10 * second,
    Timeout: 5 * second,
    StartPeriod: 60 * second,
  },
}

/** Writes the image of a platform's tree as an archive for `docker load` or `podman load`. */
export function writeImage(tree, { version, platform, epoch, target }) {
  const context = `${tree}-image`
  const root = path.join(context, 'root')
  const image = path.join(context, 'image')
  for (const folder of [root, image]) fs.mkdirSync(folder, { recursive: true })
  const architecture = debianArchitectures[platform]
  unpackDebian([...packages, ...extraDebianPackages(path.join(tree, 'lib/muster/node'))], context, root, architecture)
  fs.cpSync(tree, path.join(root, 'usr'), { recursive: true })
  completeRoot(root)

  const layer = path.join(image, 'layer.tar')
  pack('--create', layer, { epoch }, root, fs.readdirSync(root))
  const userFiles = path.join(context, 'own')
  fs.mkdirSync(path.join(userFiles, data), { recursive: true })
  pack('--append', layer, { epoch, owner: user }, userFiles, [data.slice(1)])
  const created = new Date(epoch * 1000).toISOString()
  const configuration = JSON.stringify({
    architecture,
    os: 'linux',
    created,
    config: defaults,
    rootfs: { type: 'layers', diff_ids: [`sha256:${sha256(fs.readFileSync(layer))}`] },
    history: [{ created, created_by: `muster ${version}` }],
  })
  const name = `${sha256(configuration)}.json`
  fs.writeFileSync(path.join(image, name), configuration)
  const manifest = [{ Config: name, RepoTags: [`localhost/muster:${version}`], Layers: ['layer.tar'] }]
  fs.writeFileSync(path.join(image, 'manifest.json'), JSON.stringify(manifest))

  const file = path.join(target, `muster-${version}-${platform}-image.tar`)
  pack('--create', file, { epoch }, image, fs.readdirSync(image))
  run('gzip', ['--no-name', file])
  fs.rmSync(context, { recursive: true })
  return `${file}.gz`
}

/** Adds files and directories under `folder` to a new or existing tar archive. */
function pack(verb, file, options, folder, names) {
  run('tar', [verb, `--file=${file}`, ...reproducibleTarOptions(options), `--directory=${folder}`, ...names.toSorted()])
}

const sha256 = content => createHash('sha256').update(content).digest('hex')

/** Downloads Debian packages for any architecture with a separate package index, without changing the host. */
function unpackDebian(names, context, root, architecture) {
  const apt = path.join(context, 'apt')
  for (const folder of ['state/lists/partial', 'cache/archives/partial', 'packages'])
    fs.mkdirSync(path.join(apt, folder), { recursive: true })
  const keys = '/usr/share/keyrings/debian-archive-keyring.gpg'
  fs.writeFileSync(
    path.join(apt, 'sources.list'),
    `deb [signed-by=${keys}] http://deb.debian.org/debian ${suite} main\ndeb [signed-by=${keys}] http://deb.debian.org/debian-security ${suite}-security main\n`,
  )
  fs.writeFileSync(path.join(apt, 'status'), '')
  const settings = {
    'APT::Architecture': architecture,
    'APT::Architectures': architecture,
    'APT::Sandbox::User': 'root',
    'Dir::State': `${apt}/state`,
    'Dir::State::status': `${apt}/status`,
    'Dir::Cache': `${apt}/cache`,
    'Dir::Etc::sourcelist': `${apt}/sources.list`,
    'Dir::Etc::sourceparts': '-',
    'Dir::Etc::preferencesparts': '-',
  }
  const options = Object.entries(settings).map(([key, value]) => `-o${key}=${value}`)
  run('apt-get', [...options, 'update', '--quiet=2'])
  run('apt-get', [...options, 'download', '--quiet=2', ...names], { cwd: path.join(apt, 'packages') })
  for (const file of fs.readdirSync(path.join(apt, 'packages')))
    run('dpkg-deb', ['--extract', path.join(apt, 'packages', file), root])
  fs.rmSync(apt, { recursive: true })
}

/** Files for people and service managers, and programs that muster never runs. */
const excluded = [
  ...['usr/share/man', 'usr/share/lintian', 'usr/share/bug', 'usr/lib/systemd', 'etc/init.d', 'etc/default'],
  ...['usr/bin/etcdutl', 'usr/bin/tini-static'],
]

/** Common utilities for check scripts, all provided by busybox. */
const busyboxApplets = [
  ...['sh', 'env', 'readlink', 'cat', 'ls', 'test', 'sleep', 'kill', 'ps', 'df', 'free', 'date', 'id'],
  ...['awk', 'grep', 'sed', 'cut', 'head', 'tail', 'wc', 'sort', 'find', 'xargs', 'wget', 'nc', 'nslookup', 'ping'],
]

/** Performs the parts of Debian's package installation that the image needs. */
function completeRoot(root) {
  const at = relativePath => path.join(root, relativePath)
  for (const folder of excluded) fs.rmSync(at(folder), { recursive: true, force: true })
  const caDirectory = at('usr/share/ca-certificates/mozilla')
  const certificates = fs.readdirSync(caDirectory).sort()
  fs.mkdirSync(at('etc/ssl/certs'), { recursive: true })
  fs.writeFileSync(
    at('etc/ssl/certs/ca-certificates.crt'),
    certificates.map(name => fs.readFileSync(path.join(caDirectory, name), 'utf8')).join(''),
  )
  for (const name of busyboxApplets) fs.symlinkSync('busybox', at(`usr/bin/${name}`))
  // Debian's packages install into /usr, but programs look for the loader and the shell outside it.
  for (const name of ['bin', 'lib', 'lib64'])
    if (fs.existsSync(at(`usr/${name}`))) fs.symlinkSync(`usr/${name}`, at(name))
  fs.writeFileSync(at('etc/passwd'), `root:x:0:0::/:/bin/sh\nmuster:x:${user}:${user}::${data}:/bin/sh\n`)
  fs.writeFileSync(at('etc/group'), `root:x:0:\nmuster:x:${user}:\n`)
  fs.mkdirSync(at('etc/muster'), { recursive: true })
  fs.mkdirSync(at('tmp'))
  fs.chmodSync(at('tmp'), 0o1777)
}
