import { hostname } from 'node:os'
import { win32 } from 'node:path'
import { oncePerNetwork, outputOf, system32 } from './system-program.js'
import type { Platform } from './types.js'
import { privateSids, windowsFiles } from './windows-files.js'
import { windowsProcesses } from './windows-processes.js'

/** Parses `route print`, and returns the interface address of the default route with the lowest metric. */
export const defaultAddress = (routes: string): string | undefined =>
  [...routes.matchAll(/^ *0\.0\.0\.0 +0\.0\.0\.0 +\S.*? +(\d+(?:\.\d+){3}) +(\d+)\s*$/gm)]
    .sort((a, b) => Number(a[2]) - Number(b[2]))
    .at(0)?.[1]

const registryValue = (key: string, name: string): string | undefined =>
  /REG_\w+ +(\S+)/.exec(outputOf(system32('reg.exe'), 'query', `HKLM\\${key}`, '/v', name))?.[1]

export const windows: Platform = {
  name: 'Windows',
  // No 'udp-error': libuv discards the error with which Windows reports a closed port.
  features: ['default-zone', 'named-pipe'],
  processes: windowsProcesses,
  files: windowsFiles,
  locations: {
    configDir: win32.join(process.env.ProgramData ?? 'C:\\ProgramData', 'muster\\config'),
    serviceUser: 'LocalService',
    homeVariable: 'USERPROFILE',
    userSettings: (home, { APPDATA: appData = '' }) => appData || win32.join(home, 'AppData\\Roaming'),
    hosts: system32('drivers\\etc\\hosts'),
    services: system32('drivers\\etc\\services'),
    caBundles: [],
    caDirectories: [],
    dockerHost: 'npipe:////./pipe/docker_engine',
  },
  serviceManager: {
    name: 'the Service Control Manager',
    query: service => [system32('sc.exe'), 'query', service],
    parse(output) {
      // The labels are localized, and the states are not. A name that sc.exe reads as an option lists many services.
      const states = [...output.matchAll(/: [1-7] +(STOPPED|RUNNING|PAUSED|[A-Z]+_PENDING)\b/g)]
      const state = states.length === 1 ? states[0]?.[1]?.toLowerCase().replace('_', ' ') : undefined
      const isStarting = state === 'start pending' || state === 'continue pending'
      return state === undefined
        ? undefined
        : { state, status: state === 'running' ? 'passing' : isStarting ? 'warning' : 'critical' }
    },
  },
  advice: {
    startAgent: '"Start-Service muster" starts an installed agent; docs/windows-and-macos.md says where it logs',
    restartAgent: 'muster stop -restart',
    listAddresses: 'ipconfig',
    restorePrivateFile: 'move',
    changeOwner: 'icacls',
    deniedPort: key =>
      `Windows or another program has reserved the port ("netsh interface ipv4 show excludedportrange tcp" lists ranges): set ${key} to another one`,
    // The DNS tools of Windows query only port 53.
    queryDns: (_host, _port, name) => `muster explain ${name}`,
    forwardDns: (domain, address) =>
      `forward .${domain} to the agent (${address}) with Add-DnsClientNrptRule, which needs ports.dns = 53`,
    writeSecret: file => `Set-Content "${file}" (New-Guid)`,
    restrictFile: file =>
      `icacls "${file}" /reset; icacls "${file}" /inheritance:r /grant:r ${privateSids.map(sid => `"${sid}:F"`).join(' ')}`,
  },
  hostName: hostname,
  machineIds: () => [registryValue('SOFTWARE\\Microsoft\\Cryptography', 'MachineGuid')],
  bootId: () =>
    registryValue(
      'SYSTEM\\CurrentControlSet\\Control\\Session Manager\\Memory Management\\PrefetchParameters',
      'BootId',
    ),
  defaultRoute: oncePerNetwork(() => defaultAddress(outputOf(system32('route.exe'), 'print', '-4', '0.0.0.0'))),
  ipv6Zone: (_name, index) => String(index),
}
