// @requires root debootstrap systemd-nspawn
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { Network } from '../../support/net.js'
import { run, type RunResult } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { inOwnControlGroups } from './control-groups.js'
import { debianRoot, must } from './debian-root.js'

/** A Debian container that runs systemd, with an isolated network. */
export interface Machine {
  /** Runs a script as root. */
  sh(script: string): Promise<RunResult>
  /** Like `sh`, but resolves with the trimmed output, and rejects if the script fails. */
  get(script: string): Promise<string>
  write(file: string, text: string): void
  /** Copies a file or directory from the host to the machine. */
  copy(source: string, destination: string): void
  /** Kills all its processes, as a power failure would. */
  powerOff(): Promise<void>
}

/** The programs of the tutorial, and those that muster recommends or integrates with. */
const packages = [
  ...['systemd', 'dbus', 'etcd-server', 'curl', 'bind9-dnsutils', 'iproute2'],
  ...['dnsmasq', 'unbound', 'bind9', 'sudo', 'libatomic1', 'rsync'],
  // debootstrap does not resolve the virtual package through which Ansible depends on the last one.
  ...['ansible-core', 'python3-apt', 'python3-cffi-backend'],
]

/**
 * Installed after debootstrap, which cannot order the dependencies of logrotate on Debian 13. systemd-resolved replaces
 * /etc/resolv.conf, which apt needs until then.
 */
const aptPackages = ['logrotate', 'systemd-resolved']

/** Services that Debian enables with those packages. They are disabled, and each test starts the one that it needs. */
const services = ['etcd', 'dnsmasq', 'unbound', 'named', 'systemd-resolved']

const environment = ['HOME=/root', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin']

/** Boots a machine, which is removed when the test ends. */
export async function bootMachine(t: Test): Promise<Machine> {
  const name = `debian-${aptPackages.join('-')}`
  const base = await debianRoot(name, [`--include=${packages.join(',')}`], async staging => {
    await must('chroot', [staging, 'apt-get', 'update'])
    await must('chroot', [staging, 'apt-get', 'install', '--yes', '--no-install-recommends', ...aptPackages])
    await must('chroot', [staging, 'systemctl', 'disable', ...services])
  })
  return boot(t, await mountOverlay(t, base), '--private-network')
}

/** A machine on a network with others. */
export interface FleetMachine extends Machine {
  readonly name: string
  readonly address: string
  /** Powers it off, and boots a newly installed machine with the same name and address. */
  reinstall(): Promise<FleetMachine>
}

/** Installed on the machines of a fleet. */
const fleetPackages = [
  ...['systemd-sysv', 'dbus', 'openssh-server', 'curl', 'bind9-dnsutils', 'iproute2', 'procps', 'libatomic1'],
  ...['ansible-core', 'python3-apt', 'python3-cffi-backend'],
]

/** Only downloaded, with what they recommend, so that `apt install` works without a network. */
const fleetDownloads = [
  'etcd-server',
  'haproxy',
  'nginx',
  'dnsmasq',
  'prometheus',
  'systemd-resolved',
  'cron',
  'git',
  'rsync',
  'sudo',
]

/**
 * Boots one machine for each host name, on a private network with the addresses 10.0.0.1, 10.0.0.2 and so on. Root can
 * use ssh between them, by name or address. They are gone when the test ends.
 */
export async function bootMachines(t: Test, names: readonly string[]): Promise<readonly FleetMachine[]> {
  const base = await debianRoot(`fleet-${fleetDownloads.join('-')}`, [`--include=${fleetPackages.join(',')}`], root =>
    must('chroot', [root, 'sh', '-ec', fleetSetup]),
  )
  const network = await Network.open(names.length, { isolated: true })
  t.teardown(() => network.close())
  const sshConfig = network.hosts.map(({ address }, i) => `Host ${names[i]}\n  HostName ${address}\n`).join('')
  return Promise.all(
    network.hosts.map(({ name: namespace, address }, i) => {
      const name = names[i] ?? ''
      const install = async (): Promise<FleetMachine> => {
        const root = await mountOverlay(t, base)
        fs.writeFileSync(path.join(root, 'etc/hostname'), `${name}\n`)
        fs.writeFileSync(path.join(root, 'etc/hosts'), `127.0.0.1 localhost\n127.0.1.1 ${name}\n`)
        fs.writeFileSync(path.join(root, 'root/.ssh/config'), sshConfig)
        const machine = await boot(t, root, `--network-namespace-path=/run/netns/${namespace}`)
        return { ...machine, name, address, reinstall: () => machine.powerOff().then(install) }
      }
      return install()
    }),
  )
}

const fleetSetup = `
  apt-get update
  apt-get install --yes --download-only ${fleetDownloads.join(' ')}
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
  echo "10.0.0.* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /root/.ssh/known_hosts
  : > /etc/machine-id
  : > /etc/resolv.conf`

async function boot(t: Test, root: string, network: string): Promise<Machine> {
  const options = ['--boot', '--register=no', '--keep-unit', network, '--console=pipe', '--quiet']
  // As on a real machine, root can add interfaces. Only --private-network implies that.
  options.push('--capability=CAP_NET_ADMIN')
  const log = fs.openSync(path.join(temporaryDirectory(t), 'log'), 'w')
  const [shell, ...args] = inOwnControlGroups(t)
  const nspawn = spawn(shell, [...args, 'systemd-nspawn', '-D', root, ...options], { stdio: ['ignore', log, log] })
  const exited = new Promise(resolve => nspawn.once('exit', resolve))
  const powerOff = async (): Promise<void> => {
    if (nspawn.exitCode !== null || nspawn.signalCode !== null) return
    // The machine would outlive systemd-nspawn. Killing its process 1 kills all its processes.
    await run('pkill', ['-KILL', '--parent', String(nspawn.pid)])
    nspawn.kill('SIGKILL')
    await exited
  }
  t.teardown(powerOff)
  // The first child of systemd-nspawn is a helper that exits at once.
  const pid = await until('the machine has a first process', async () =>
    (await run('pgrep', ['--parent', String(nspawn.pid), '--exact', 'systemd'])).out.trim(),
  )
  const sh = (script: string): Promise<RunResult> =>
    run('nsenter', ['-t', pid, '-a', 'env', '-i', ...environment, 'sh', '-c', script], { timeout: 600_000 })
  await until('the machine has booted', async () => {
    const { out, err } = await sh('systemctl is-system-running; systemctl --failed --no-legend')
    if (out.trim() !== 'running') throw new Error(out + err)
    return true
  })
  return {
    sh,
    powerOff,
    get: async script => {
      const { code, out, err } = await sh(script)
      if (code !== 0) throw new Error(`${script}: exit code ${code}\n${out}${err}`)
      return out.trim()
    },
    write: (file, text) => {
      fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true })
      fs.writeFileSync(path.join(root, file), text)
    },
    copy: (source, destination) => {
      fs.cpSync(source, path.join(root, destination), { recursive: true })
    },
  }
}

/** Mounts a writable overlay on `base` until the test ends, and returns its path. `base` is not modified. */
export async function mountOverlay(t: Test, base: string): Promise<string> {
  const folder = temporaryDirectory(t)
  const root = path.join(folder, 'root')
  for (const name of ['root', 'changes', 'work']) fs.mkdirSync(path.join(folder, name))
  const layers = `lowerdir=${base},upperdir=${folder}/changes,workdir=${folder}/work`
  await must('mount', ['-t', 'overlay', 'overlay', '-o', layers, root])
  t.teardown(() => until('the overlay is unmounted', async () => (await run('umount', [root])).code === 0))
  return root
}
