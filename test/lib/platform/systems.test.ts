// The parsers and command lines of each platform, which run anywhere.
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { linux } from '../../../src/lib/platform/linux.js'
import { macos } from '../../../src/lib/platform/macos.js'
import { allowsOrdinaryUsers } from '../../../src/lib/platform/windows-files.js'
import { defaultAddress, windows } from '../../../src/lib/platform/windows.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const spawnOnWindows = ([program = '', ...args]: readonly string[], stdio: 'pipe' | 'inherit' = 'pipe') =>
  windows.processes.prepareSpawn({ program, args, options: { detached: true, stdio: ['ignore', stdio, stdio] } })

void t.test('cmd.exe gets a command line unchanged, and other programs get arguments that Node.js quotes', async t => {
  const shell = spawnOnWindows(windows.processes.shell('"C:\\a b\\x.exe" "c" & echo d', '/usr/bin/bash'))
  t.match(shell.program, /^\w:\\.*\\cmd\.exe$/)
  t.strictSame(shell.args, ['/d', '/v:off', '/s', '/c', '""C:\\a b\\x.exe" "c" & echo d"'])
  t.equal(shell.options.windowsVerbatimArguments, true)
  t.equal(spawnOnWindows(windows.processes.shell('a\r\n')).args.at(-1), '"a"')
  t.throws(() => spawnOnWindows(windows.processes.shell('cd a\ntest b')), /only the first line/)
  const program = spawnOnWindows(['x.exe', 'a "b"'])
  t.strictSame(
    [program.program, program.args, program.options.windowsVerbatimArguments],
    ['x.exe', ['a "b"'], undefined],
  )
})

void t.test('a command line runs in $SHELL, or in /bin/sh if that is the login shell of a service account', async t => {
  for (const { processes } of [linux, macos]) {
    for (const shell of [undefined, '', '/usr/bin/false', '/bin/true', '/usr/sbin/nologin', 'nologin', '/dev/null'])
      t.strictSame(processes.shell('a b', shell), ['/bin/sh', '-c', 'a b'], String(shell))
    for (const shell of ['/bin/zsh', '/opt/false/bash'])
      t.strictSame(processes.shell('a b', shell), [shell, '-c', 'a b'])
  }
})

void t.test('a child on Windows has a console: a hidden one, or that of the streams that it inherits', async t => {
  t.hasStrict(spawnOnWindows(['x']).options, { detached: false, windowsHide: true })
  t.hasStrict(spawnOnWindows(['x'], 'inherit').options, { detached: false, windowsHide: false })
})

void t.test('the arguments of a batch file stay arguments, or are rejected', async t => {
  const file = path.join(temporaryDirectory(t), 'a b.BAT')
  t.throws(() => spawnOnWindows([file]), { code: 'ENOENT' })
  fs.writeFileSync(file, '')
  t.equal(spawnOnWindows([file, '/all', 'c & d', '']).args.at(-1), `""${file}" /all "c & d" """`)
  for (const argument of ['a" & calc', '%SECRET%', 'a\nb'])
    t.throws(() => spawnOnWindows(['x.cmd', argument]), /arguments of a batch file/, argument)
})

void t.test('the path of a checked file is quoted once for cmd.exe', async t => {
  t.equal(windows.processes.shellWithPath('a {} "{}"', '{}').at(-1), 'a "{}" "{}"')
})

void t.test('the state of a service is read from the output of its service manager', async t => {
  const sc = (state: string, label = 'STATE'): string =>
    `SERVICE_NAME: web\r\n  TYPE   : 10  WIN32_OWN_PROCESS\r\n  ${label}  : ${state}\r\n  (STOPPABLE, NOT_PAUSABLE)\r\n`
  const job = (state: string): string =>
    `system/web = {\n\tendpoints = {\n\t\tstate = running\n\t}\n\tstate = ${state}\n\tpid = 1\n}`
  const cases = [
    [windows, sc('4  RUNNING'), 'running', 'passing'],
    [windows, sc('4  RUNNING', 'ESTADO'), 'running', 'passing'],
    [windows, sc('2  START_PENDING'), 'start pending', 'warning'],
    [windows, sc('3  STOP_PENDING'), 'stop pending', 'critical'],
    [windows, sc('7  PAUSED'), 'paused', 'critical'],
    [windows, sc('1  STOPPED'), 'stopped', 'critical'],
    [windows, sc('4  RUNNING') + sc('4  RUNNING')],
    [windows, '[SC] EnumQueryServicesStatus:OpenService FAILED 1060:'],
    [macos, job('running'), 'running', 'passing'],
    [macos, job('spawning'), 'spawning', 'warning'],
    [macos, job('spawn scheduled'), 'spawn scheduled', 'critical'],
    [macos, job('not running'), 'not running', 'critical'],
    [macos, 'Could not find service "web" in domain for system'],
    [linux, 'active', 'active', 'passing'],
  ] as const
  for (const [platform, output, state, status] of cases)
    t.strictSame(
      platform.serviceManager.parse(output),
      state && { state, status },
      `${platform.name}: ${output}`.replaceAll('\r', ''),
    )
  t.strictSame(
    ['web', 'gui/501/web'].map(label => macos.serviceManager.query(label).at(-1)),
    ['system/web', 'gui/501/web'],
  )
})

void t.test('the default route of Windows is the active one with the lowest metric', async t => {
  const routes = [
    'Network Destination        Netmask          Gateway       Interface  Metric',
    '          0.0.0.0          0.0.0.0      192.168.1.1    192.168.1.20    281',
    '          0.0.0.0          0.0.0.0   Auf Verbindung        10.8.0.6     35',
    '          0.0.0.0        128.0.0.0         10.9.0.1        10.9.0.2      1',
    'Persistent Routes:',
    '          0.0.0.0          0.0.0.0       172.16.0.1       1',
  ]
  t.equal(defaultAddress(routes.join('\r\n')), '10.8.0.6')
  t.equal(defaultAddress(''), undefined)
})

void t.test('a file on Windows is shared if its DACL allows anything to a group of ordinary users', async t => {
  const own = '(A;ID;FA;;;SY)(A;ID;FA;;;BA)(A;;FA;;;OW)(A;ID;FA;;;S-1-5-21-1-2-3-1513)'
  const cases = [
    ['', false],
    ['(D;;FA;;;WD)', false],
    ['(A;ID;0x1200a9;;;BU)', true],
    ['(A;;FR;;;WD)', true],
    ['(A;ID;0x1301bf;;;AU)', true],
    ['(A;;FR;;;S-1-5-21-1-2-3-513)', true],
  ] as const
  for (const [entry, isShared] of cases)
    t.equal(allowsOrdinaryUsers(`token\r\nD:AI${own}${entry}\r\n`), isShared, entry)
  t.ok(allowsOrdinaryUsers('token\r\nD:NO_ACCESS_CONTROL\r\n'))
})

void t.test('a crash is distinguished from a kill', async t => {
  t.strictSame(
    [0xc0000005, 1].map(code => windows.processes.isCrash({ code })),
    [true, false],
  )
  t.strictSame(
    ['SIGBUS', 'SIGKILL'].map(signal => macos.processes.isCrash({ signal })),
    [true, false],
  )
})

void t.test('a POSIX file is shared if its group or others have any permission', needs('file modes'), async t => {
  const file = path.join(temporaryDirectory(t), 'secret')
  fs.writeFileSync(file, '')
  const own = [0o400, 0o600, 0o700]
  const shared = [0o640, 0o620, 0o610, 0o604, 0o602, 0o601]
  for (const { files } of [linux, macos]) {
    const isShared = (mode: number): boolean => {
      fs.chmodSync(file, mode)
      return files.isShared(file)
    }
    t.strictSame([...own, ...shared].filter(isShared), shared)
  }
})
