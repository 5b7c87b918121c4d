import { closeSync, constants, openSync, readFileSync, readSync } from 'node:fs'
import { hostname } from 'node:os'
import { tryListFolder } from '../fs/folder.js'
import { tryReadFile } from '../fs/try-read-file.js'
import { posixAdvice, posixFiles, posixLocations, posixProcesses } from './posix.js'
import type { Platform } from './types.js'

/** systemd unit states that lead to `active`. */
const transientStates = ['activating', 'reloading', 'refreshing', 'maintenance']

/** Parses /proc/net/route and returns the interface of the default route with the lowest metric, if any. */
export function defaultInterface(routes: string): string | undefined {
  const found = routes
    .split('\n')
    .slice(1)
    .map(line => line.split('\t'))
    .flatMap(([name = '', destination, , , , , metric, mask]) =>
      destination === '00000000' && mask === '00000000' ? [{ name, metric: Number(metric) }] : [],
    )
  return found.sort((a, b) => a.metric - b.metric)[0]?.name
}

/** The kernel returns about one page for each read. */
function readStart(file: string, maxBytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(maxBytes)
  const descriptor = openSync(file, 'r')
  try {
    for (let length = 0; ;) {
      const count = readSync(descriptor, buffer, length, maxBytes - length, null)
      if (count === 0) return buffer.subarray(0, length)
      length += count
    }
  } finally {
    closeSync(descriptor)
  }
}

export const linux: Platform = {
  name: 'Linux',
  features: ['background-command', 'cluster-server', 'file-owner', 'signal', 'systemd', 'udp-error', 'unix-socket'],
  processes: { ...posixProcesses, commandLine: pid => tryReadFile(`/proc/${pid}/cmdline`)?.split('\0') },
  files: {
    ...posixFiles,
    diskFullNumbers: [28, 122, 27],
    // One call instead of a write and an fsync saves a thread pool job and an event loop turn.
    durableWriteFlag: constants.O_DSYNC,
    readKernelFile(file, maxBytes) {
      try {
        return maxBytes === undefined ? readFileSync(file) : readStart(file, maxBytes)
      } catch {
        return undefined
      }
    },
    listKernelFolder: tryListFolder,
  },
  locations: {
    ...posixLocations,
    userSettings: (home, { XDG_CONFIG_HOME: xdg = '' }) => xdg || `${home}/.config`,
    nameServers: '/etc/resolv.conf',
    caBundles: [
      '/etc/ssl/certs/ca-certificates.crt', // Debian, Ubuntu, Arch, Gentoo
      '/etc/pki/tls/certs/ca-bundle.crt', // Fedora, RHEL
      '/etc/ssl/ca-bundle.pem', // openSUSE
      '/etc/ssl/cert.pem', // Alpine, BSDs
    ],
    caDirectories: ['/etc/ssl/certs', '/etc/pki/tls/certs'],
  },
  serviceManager: {
    name: 'systemd',
    query: service => ['systemctl', 'is-active', '--', service],
    parse: state =>
      /^[a-z-]+$/.test(state)
        ? { state, status: state === 'active' ? 'passing' : transientStates.includes(state) ? 'warning' : 'critical' }
        : undefined,
  },
  advice: {
    ...posixAdvice,
    startAgent:
      '"systemctl start muster" starts an installed agent; "journalctl -u muster" shows why it is not running',
    restartAgent: 'systemctl restart muster',
    listAddresses: 'ip address',
    deniedPort: key => `ports below 1024 need a privilege: set ${key} to a higher one, or grant CAP_NET_BIND_SERVICE`,
    forwardDns: (domain, address) =>
      `configure the name server in /etc/resolv.conf to forward .${domain} to ${address}`,
    writeSecret: file => `(umask 077; cat /proc/sys/kernel/random/uuid > ${file})`,
  },
  hostName: hostname,
  // The hardware UUID is readable only by root.
  machineIds: () => ['/sys/class/dmi/id/product_uuid', '/etc/machine-id'].map(file => tryReadFile(file)),
  bootId: () => tryReadFile('/proc/sys/kernel/random/boot_id')?.trim(),
  defaultRoute: () => defaultInterface(tryReadFile('/proc/net/route') ?? ''),
  ipv6Zone: name => name,
}
