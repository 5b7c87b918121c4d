// What tests can require of the machine: programs, `root`, and a platform.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'

/** Programs that Debian lacks, by the conda-forge environment that provides them. Only long tests may require them. */
const environments = [
  { name: 'actionlint', programs: ['actionlint', 'shellcheck'], packages: ['actionlint', 'shellcheck'] },
  { name: 'coredns', programs: ['coredns'], packages: ['coredns'] },
  { name: 'moto', programs: ['moto_server'], packages: ['moto', 'flask', 'flask-cors'] },
  { name: 'kubernetes', programs: ['kube-apiserver', 'kubectl'], packages: ['kubernetes-server', 'kubernetes-client'] },
  { name: 'powershell', programs: ['pwsh'], packages: ['powershell'] },
  { name: 'windows-node', programs: ['windows-node'], packages: ['--platform=win-64', 'nodejs=22'] },
].map(environment => ({ ...environment, prefix: path.resolve('node_modules/.cache/muster', environment.name) }))

/** The directory of the Node.js that runs under Wine. */
export const windowsNode = environments.find(({ name }) => name === 'windows-node').prefix

// An ordinary user's PATH often lacks /usr/sbin and /sbin, where Debian installs haproxy, iptables and nginx.
process.env.PATH = [process.env.PATH, '/usr/sbin', '/sbin', ...environments.map(({ prefix }) => `${prefix}/bin`)].join(
  path.delimiter,
)

/** The Debian package of each program. */
export const packages = {
  'bash': 'bash',
  'busybox': 'busybox-static',
  'chromium': 'chromium',
  'coreutils': 'coreutils',
  'curl': 'curl',
  'debootstrap': 'debootstrap',
  'dig': 'bind9-dnsutils',
  'dpkg-deb': 'dpkg',
  'etcd': 'etcd-server',
  'etcdctl': 'etcd-client',
  'fish': 'fish',
  'flock': 'util-linux',
  'git': 'git',
  'gzip': 'gzip',
  'haproxy': 'haproxy',
  'ip': 'iproute2',
  'iptables': 'iptables',
  'lintian': 'lintian',
  'mke2fs': 'e2fsprogs',
  'musl-gcc': 'musl-tools',
  'nginx': 'nginx-light',
  'npm': 'npm',
  'openssl': 'openssl',
  'pg_virtualenv': 'postgresql',
  'pgrep': 'procps',
  'prlimit': 'util-linux',
  'setpriv': 'util-linux',
  'prometheus': 'prometheus',
  'promtool': 'prometheus',
  'python3': 'python3',
  'python3-consul': 'python3-consul',
  'qemu-aarch64-static': 'qemu-user-static',
  'qemu-system-x86_64': 'qemu-system-x86',
  'rsync': 'rsync',
  'script': 'bsdutils',
  'sed': 'sed',
  'strace': 'strace',
  'systemd-analyze': 'systemd',
  'systemd-nspawn': 'systemd-container',
  'tar': 'tar',
  'tcpdump': 'tcpdump',
  'unshare': 'util-linux',
  'wine': 'wine',
  'wrk': 'wrk',
  'zip': 'zip',
  'zsh': 'zsh',
}

/** Requirements that no installation can meet. A test that has only these is still a unit test. */
export const platforms = {
  linux: () => process.platform !== 'win32' && process.platform !== 'darwin',
  posix: () => process.platform !== 'win32',
}

/** Requirements that are not simply a program on the PATH. */
const probes = {
  ...platforms,
  'coreutils': () => ['cat', 'mkfifo', 'sha256sum', 'sleep'].every(onPath),
  // A full clone, from which the test builds an earlier release.
  'git-history': () => outputOf('git', ['rev-parse', '--is-shallow-repository']) === 'false',
  // The test runs alone in a network namespace that has only loopback.
  'own-network': () => ['root', 'ip'].every(isAvailable),
  'python3-consul': () => succeeds('/usr/bin/python3', ['-c', 'import consul']),
  // Root in an unprivileged container can neither create network namespaces nor mount.
  'root': () => process.getuid?.() === 0 && succeeds('unshare', ['--net', '--mount', 'true']),
  'windows-node': () => fs.existsSync(path.join(windowsNode, 'LICENSE')),
}

const probed = new Map()

export const isKnown = name => name in packages || name in probes || environmentsOf([name]).length > 0

/** Whether this machine meets a requirement. Throws for an unknown one. */
export function isAvailable(name) {
  if (!isKnown(name)) throw new Error(`a test requires "${name}", which is not listed in tools/test/programs.mjs`)
  if (!probed.has(name)) probed.set(name, probes[name]?.() ?? onPath(name))
  return probed.get(name)
}

/** The Debian packages that provide these requirements. */
export function packagesOf(names) {
  return [...new Set(names.flatMap(name => packages[name] ?? []))].sort()
}

/** The conda-forge environments that provide these requirements. */
export function environmentsOf(names) {
  return environments.filter(({ programs }) => programs.some(program => names.includes(program)))
}

/** Instructions on how to meet the missing requirements. */
export function remedies(missing) {
  const install = packagesOf(missing).join(' ')
  const lines = []
  if (install !== '')
    lines.push(
      'To install the missing programs on Debian:',
      `  sudo apt-get install --no-install-recommends ${install}`,
    )
  if (environmentsOf(missing).length > 0)
    lines.push('To install the missing programs from conda-forge, with micromamba:', '  npm run test:setup -- --long')
  if (missing.includes('git-history')) lines.push('To fetch the history of a shallow clone:', '  git fetch --unshallow')
  if (missing.includes('root') || missing.includes('own-network'))
    lines.push(
      'To run the tests that need root (a container also needs CAP_NET_ADMIN and CAP_SYS_ADMIN):',
      '  put sudo env "PATH=$PATH" before the command',
    )
  return lines
}

/** Runs a program with inherited output, and exits when it fails. */
export function run(program, args, options = {}) {
  const { status, error } = spawnSync(program, args, { stdio: 'inherit', ...options })
  if (status === 0) return
  console.error(`${program} ${args.join(' ')} failed${error ? `: ${error.message}` : ` with exit code ${status}`}`)
  process.exit(1)
}

function succeeds(program, args) {
  return spawnSync(program, args).status === 0
}

function outputOf(program, args) {
  return spawnSync(program, args, { encoding: 'utf8' }).stdout?.trim()
}

function onPath(program) {
  return process.env.PATH.split(path.delimiter).some(folder => fs.existsSync(path.join(folder, program)))
}
