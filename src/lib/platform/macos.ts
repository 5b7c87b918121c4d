import { constants } from 'node:fs'
import { hostname } from 'node:os'
import { posixAdvice, posixFiles, posixLocations, posixProcesses } from './posix.js'
import { outputOf, oncePerNetwork } from './system-program.js'
import type { Platform } from './types.js'

/** O_EXLOCK of open(2), which Node.js does not export. */
const exclusiveLock = 0x20

export const macos: Platform = {
  name: 'macOS',
  features: ['background-command', 'file-owner', 'signal', 'udp-error', 'unix-socket'],
  processes: {
    ...posixProcesses,
    commandLine: pid => outputOf('/bin/ps', '-ww', '-o', 'command=', '-p', String(pid)).match(/\S+/g) ?? undefined,
  },
  files: {
    ...posixFiles,
    diskFullNumbers: [28, 69, 27],
    // O_DSYNC does not empty the drive's cache here; a flush does.
    durableWriteFlag: 0,
    lock: { flags: exclusiveLock | constants.O_NONBLOCK, heldCode: 'EAGAIN' },
    readKernelFile: () => undefined,
    listKernelFolder: () => [],
  },
  // /etc/resolv.conf exists, but omits /etc/resolver and the name servers of a VPN.
  locations: {
    ...posixLocations,
    serviceUser: '_muster',
    userSettings: home => `${home}/Library/Preferences`,
    caBundles: [],
    caDirectories: [],
  },
  serviceManager: {
    name: 'launchd',
    query: label => ['/bin/launchctl', 'print', label.includes('/') ? label : `system/${label}`],
    parse(output) {
      // Nested blocks have states of their own, and are indented further.
      const state = /^\tstate = (.+)$/m.exec(output)?.[1]
      const isStarting = state === 'spawning' || state === 'xpcproxy'
      return state === undefined
        ? undefined
        : { state, status: state === 'running' ? 'passing' : isStarting ? 'warning' : 'critical' }
    },
  },
  advice: {
    ...posixAdvice,
    startAgent: '"muster agent" starts one; docs/windows-and-macos.md shows how launchd runs it, and where it logs',
    restartAgent: 'muster stop -restart',
    listAddresses: 'ifconfig',
    deniedPort: key => `ports below 1024 need root: set ${key} to a higher one`,
    forwardDns: (domain, address) => `create /etc/resolver/${domain} to forward .${domain} to ${address}`,
    writeSecret: file => `(umask 077; uuidgen | tr A-F a-f > ${file})`,
  },
  // The kernel's host name follows DHCP and reverse DNS, and otherwise ends in ".local".
  hostName: () => outputOf('/usr/sbin/scutil', '--get', 'LocalHostName').trim() || hostname(),
  machineIds: () => [
    /"IOPlatformUUID" = "(.+)"/.exec(outputOf('/usr/sbin/ioreg', '-rd1', '-c', 'IOPlatformExpertDevice'))?.[1],
  ],
  bootId: () => outputOf('/usr/sbin/sysctl', '-n', 'kern.bootsessionuuid').trim() || undefined,
  defaultRoute: oncePerNetwork(() => /interface: (\S+)/.exec(outputOf('/sbin/route', '-n', 'get', 'default'))?.[1]),
  ipv6Zone: name => name,
}
