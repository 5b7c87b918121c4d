// The machines of docs/production.md.
import assert from 'node:assert'
import type { Test } from 'tap'
import { tutorialBlocks, type LocatedBlock, type Tutorial } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { runOnMachines } from './chapter.js'
import { bootMachines, type FleetMachine } from './machine.js'

/** The tasks that the tutorial links to, and that use its machines. */
const linkedTasks: Readonly<Record<string, Tutorial>> = {
  'Forward DNS': ['docs/finding-services.md', 'Forward DNS to the agent'],
  'Monitor the fleet': ['docs/monitoring.md', 'Scrape with Prometheus'],
  'Upgrade': ['docs/install-and-upgrade.md', 'Upgrade a cluster with the Debian package'],
  'Add a machine': ['docs/machines.md', 'Add a client agent'],
  'Replace a server': ['docs/servers.md', 'Replace a lost server'],
  'Restore after a total loss': ['docs/backups.md', 'Restore after a total loss'],
}

export const section = (...headings: string[]): readonly LocatedBlock[] =>
  headings.flatMap(heading => tutorialBlocks(linkedTasks[heading] ?? ['docs/production.md', heading]))

/** A step that a page gives in its prose, for the shell of `server1`. */
export const onServer1 = (command: string): LocatedBlock => ({
  language: 'sh',
  text: `# On server1\n${command}`,
  line: 1,
  where: command,
})

/** Sets up what the chapter assumes of a machine. Only server2 gets systemd-resolved. */
export async function prepare(machine: FleetMachine, deb: string): Promise<FleetMachine> {
  machine.copy(deb, '/root/muster_0_any.deb')
  machine.write('/etc/resolv.conf', 'nameserver 10.0.0.99\n')
  machine.write('/root/.gitconfig', '[user]\nname = test\nemail = test@example.com\n')
  if (machine.name === 'server2') await machine.get('apt-get install -y systemd-resolved')
  return machine
}

/** @param more the names of further machines */
export async function bootFleet(t: Test, deb: string, ...more: string[]): Promise<FleetMachine[]> {
  const machines = await bootMachines(t, ['server1', 'server2', 'server3', 'client1', ...more])
  return Promise.all(machines.map(machine => prepare(machine, deb)))
}

/** Replaces machines of the fleet by new ones that have only the package. */
export async function reinstall(t: Test, fleet: FleetMachine[], deb: string, indexes: number[]): Promise<void> {
  const at = (i: number) => fleet[i] ?? assert.fail()
  await Promise.all(indexes.map(i => at(i).powerOff()))
  for (const i of indexes) fleet[i] = await prepare(await at(i).reinstall(), deb)
  await runOnMachines(t, section('Install'), indexes.map(at))
}

/** Resolves with the newest scheduled snapshot of `server2` in base64, as a backup system would copy it. */
const scheduledSnapshot = (fleet: readonly FleetMachine[]): Promise<string> =>
  until('server2 has saved a snapshot', () =>
    (fleet[1] ?? assert.fail()).get('file=$(ls /var/backups/muster/*.snap | tail -1) && base64 -w0 "$file"'),
  )

/**
 * Loses all servers, and gives the new `server1` the backups.
 * @param parent the directory of `server1` that contains `muster` with its secrets
 */
export async function loseServers(t: Test, fleet: FleetMachine[], deb: string, parent: string): Promise<void> {
  const first = () => fleet[0] ?? assert.fail()
  const files = await first().get(`tar -cz -C ${parent} muster | base64 -w0`)
  const snapshot = await scheduledSnapshot(fleet)
  await reinstall(t, fleet, deb, [0, 1, 2])
  first().write('/root/files', files)
  first().write('/root/snapshot', snapshot)
  await first().get('cd /root && base64 -d files | tar -xz && base64 -d snapshot > latest.snap')
}

/** Returns what the probe has logged since the previous call. */
export const takeFailures = (client: FleetMachine): Promise<string> =>
  client.get('cat /root/failures && : > /root/failures')

/** Like `takeFailures`, but without the lookups that have found the client's own agent restarting. */
export const takeFailuresExceptRestart = async (client: FleetMachine): Promise<string> =>
  (await takeFailures(client)).replaceAll(/.* DNS: .*connection refused.*\n?/g, '')

const probe = (shopAddress: string): string => `while sleep 0.2; do
  answer=$(dig +short +tries=1 +time=10 @127.0.0.1 -p 8600 shop.service.consul)
  [ "$answer" = ${shopAddress} ] || echo "$(date +%T) DNS:" $answer
  [ ! -e /root/probe-db ] || dig +short +tries=1 +time=10 @127.0.0.1 -p 8600 db.service.consul | grep -qx 10.0.0.5 || echo "$(date +%T) DNS: db"
  [ ! -e /etc/haproxy ] || curl -sf -m 10 -o /dev/null -H 'Host: shop' http://10.0.0.4/ || echo "$(date +%T) HAProxy"
done >> /root/failures`

/**
 * Logs each lookup or request that fails to /root/failures, for the rest of the test. While /root/probe-db exists, it
 * also looks up the service `db` of the fifth machine.
 */
export async function startProbe(client: FleetMachine, shopAddress = '10.0.0.4'): Promise<void> {
  client.write('/opt/probe', probe(shopAddress))
  await client.get('touch /root/failures && systemd-run --unit=probe sh /opt/probe')
}

/** Starts the probe on each client, once that client resolves `shop`. */
export async function probeClients(clients: readonly FleetMachine[], shopAddress: string): Promise<void> {
  for (const client of clients) {
    const lookUp = () => client.get('dig +short @127.0.0.1 -p 8600 shop.service.consul')
    await until(`${client.name} resolves shop`, async () => (await lookUp()) === shopAddress)
    await startProbe(client, shopAddress)
  }
}

/** Waits until every agent is a member and has no problems. */
export async function untilHealthy(fleet: readonly FleetMachine[], token: string, after: string): Promise<void> {
  const server = fleet[0] ?? assert.fail()
  for (const machine of fleet)
    await until(`${machine.name} has no problems after ${after}`, async () => {
      const { code, out } = await machine.sh(`curl -fsS -H 'X-Consul-Token: ${token}' 127.0.0.1:8500/v1/agent/problems`)
      if (code !== 0 || out.trim() !== '[]') throw new Error(out)
      return true
    })
  // A server is a voter some seconds before it has loaded the catalog and registered as a member.
  await until(
    `all are members after ${after}`,
    async () => (await server.get(`muster members -token=${token}`)).match(/ alive /g)?.length === fleet.length,
  )
}
