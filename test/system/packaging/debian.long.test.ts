import fs from 'node:fs'
import t, { type Test } from 'tap'
import { run } from '../../support/run.js'
import { fencedBlocks } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { previousDebianPackage } from './earlier-package.js'
import { bootMachine, type Machine } from './machine.js'
import { packageFile } from './packages.js'

const architecture = process.arch === 'x64' ? 'amd64' : process.arch

/** A short version of the README's tour. */
async function tour(t: Test, machine: Machine): Promise<void> {
  await machine.get('muster ready -wait=60s')
  machine.write('/etc/muster/web3.json5', '{ service: { name: "web3", port: 8080, tags: ["rails"] } }')
  await until('the service is in DNS', async () =>
    (await machine.get('dig +short @127.0.0.1 -p 8600 web3.service.consul SRV')).startsWith('1 1 8080 '),
  )
  t.match(await machine.get('muster services'), /web3 .*web3\.json5:1/)
}

/** Lists all files of a machine except Debian's caches, logs and apt state. */
async function files(machine: Machine): Promise<readonly string[]> {
  const passedOver = ['/var/cache', '/var/log', '/var/lib/apt'].map(folder => `-path ${folder} -prune -o`).join(' ')
  return (await machine.get(`find / -xdev ${passedOver} -type f -print`)).split('\n')
}

const property = (machine: Machine, name: string): Promise<string> =>
  machine.get(`systemctl show --property=${name} --value muster`)

/** Root writes files with a umask of 077, so that the agent cannot read them. */
async function unreadableFiles(t: Test, machine: Machine): Promise<void> {
  await machine.get('systemctl stop muster')
  machine.write('/etc/muster/security.json5', '{ acl: { enabled: true, default_policy: "deny" } }')
  machine.write('/etc/muster/listen.json5', '{ client_addr: "0.0.0.0" }')
  await machine.get('chmod 600 /etc/muster/security.json5 /etc/muster/00-agent.json5')
  t.match(await machine.sh('muster validate /etc/muster'), { code: 1, err: /"muster" cannot read .*security\.json5/ })
  await machine.get('systemctl start muster && muster ready -wait=60s')
  t.equal(await machine.get('muster kv get greeting'), 'hello', 'the data directory is found')
  t.match(await machine.get('grep ":2134 " /proc/net/tcp'), /: 0100007F:2134 0{8}:0000/, 'port 8500 stays on loopback')
  t.match(await machine.sh('muster doctor'), { code: 1, out: /cannot read .*security\.json5.*\[config-error\]/ })
  await until('systemd shows the problem', async () => (await property(machine, 'StatusText')).includes('config-error'))
  await machine.get('rm /etc/muster/security.json5 /etc/muster/listen.json5 && chmod 640 /etc/muster/00-agent.json5')
  await machine.get('muster reload')
  await until('systemd shows no problem', async () => (await property(machine, 'StatusText')) === 'No problems')
}

async function commands(t: Test, machine: Machine): Promise<void> {
  const { err } = await machine.sh('runuser -u nobody -- env NODE_DEBUG_NATIVE=COMPILE_CACHE muster kv get -h')
  t.match(err, /chunks\/client-\S+ was accepted/, 'every user reads the compile cache')

  const check = { name: 'streams', args: ['sh', '-c', 'echo fine > /dev/stderr'], interval: '1s' }
  machine.write('/etc/muster/streams.json', JSON.stringify({ enable_local_script_checks: true, check }))
  await machine.get('systemctl restart muster && muster ready -wait=60s')
  await until('a check of the hardened unit opens /dev/stderr', async () =>
    /streams +passing/.test(await machine.get('muster checks')),
  )
  await machine.get('rm /etc/muster/streams.json')

  machine.write('/root/in', '{{key "greeting"}}')
  const unit = 'systemd-run --quiet --unit=rendered -p Type=notify -p NotifyAccess=all'
  const started = await machine.get(
    `${unit} muster template -template /root/in:/root/out -exec "sleep 600" && cat /root/out`,
  )
  t.equal(started, 'hello', 'muster template counts as started once it has rendered')
  await machine.get('systemctl stop rendered && rm /root/in /root/out')
  t.equal((await machine.sh('pidof sleep')).out, '')
}

async function examplePaths(t: Test, machine: Machine): Promise<void> {
  const reference = fs.readFileSync('docs/reference/configuration.md', 'utf8').split('\n')
  const example = (key: string): string =>
    /Example: `"(.*)"`/.exec(reference.find(row => row.startsWith(`| \`${key}\``)) ?? '')?.[1] ?? 'no example'
  const settings = {
    pid_file: example('pid_file'),
    log_file: example('log_file'),
    addresses: { http: example('addresses.http') },
    node_meta: { rack: '${RACK}' },
  }
  machine.write('/etc/muster/paths.json', JSON.stringify(settings))
  machine.write('/etc/default/muster', 'MUSTER_OPTIONS=-config-expand-env\nRACK=r7\n')
  await machine.get('systemctl restart muster && muster ready -wait=60s')
  t.equal(await machine.get(`cat ${settings.pid_file}`), await property(machine, 'MainPID'))
  t.match(await machine.get(`cat ${settings.log_file}*`), 'agent running!')
  t.match(
    await machine.get(`muster catalog nodes -detailed -http-addr=${settings.addresses.http.split(' ')[1]}`),
    'rack=r7',
  )
  await machine.get('rm /etc/muster/paths.json /etc/default/muster')
}

async function failingStart(t: Test, machine: Machine): Promise<void> {
  machine.write('/etc/muster/pid.json5', '{ pid_file: "/run/elsewhere.pid" }')
  t.not((await machine.sh('systemctl restart muster')).code, 0)
  await until('systemd has tried a dozen times', async () => Number(await property(machine, 'NRestarts')) >= 12)
  t.match(
    await machine.get('journalctl -u muster -o cat'),
    /systemd runs muster\.service as the user muster .*\/run\/muster/,
  )
  await machine.get('rm /etc/muster/pid.json5 && muster ready -wait=60s')
}

/** Writes what a deployment would, and waits until the agent runs it. */
async function deployByHand(t: Test, machine: Machine, node: string): Promise<void> {
  const directory = `/etc/muster-deploy/hosts/${node}`
  await machine.get(`set -e; mkdir -p ${directory} && cd ${directory}
    echo '{ service: { name: "deployed" } }' > a.json5 && echo one > REVISION`)
  t.match(await machine.sh('muster status -revision=one -wait=60s'), { code: 0 })
  t.match(await machine.get('muster services'), /deployed .*a\.json5:1/)
  t.match(await machine.sh(`runuser -u nobody cat ${directory}/a.json5`), { err: /Permission denied/ })
  await machine.get(`rm ${directory}/* && muster reload`)
}

t.test('the Debian package installs a systemd service that runs the agent as the user muster', async t => {
  const machine = await bootMachine(t)
  const deb = '/root/muster.deb'
  machine.copy(packageFile(`_${architecture}.deb`), deb)
  const before = await files(machine)

  await machine.get(`dpkg --install ${deb}`)
  await tour(t, machine)
  t.equal(await machine.get('systemctl is-active muster'), 'active')
  t.equal(await machine.get('systemd-analyze verify muster.service 2>&1'), '')
  t.equal(await machine.get('ps -o user= -C MainThread || stat -c %U /proc/$(pidof node)'), 'muster')
  await machine.get('muster kv put greeting hello')
  const nodes = (): Promise<string> => machine.get('muster catalog nodes -detailed')
  t.match(await nodes(), /consul-version=1\.21/, 'a first installation selects Consul 1.21')

  await t.test('an upgrade of the Debian package preserves data and settings', async t => {
    machine.write('/etc/muster/00-agent.json5', '{ data_dir: "/var/lib/muster", node_name: "mine" }')
    await machine.get('rm -f /etc/muster/0-consul-version.json5')
    await machine.get(`dpkg --install ${deb}`)
    await machine.get('muster ready -wait=60s')
    t.equal(await machine.get('muster kv get greeting'), 'hello')
    t.match(await machine.get('muster members'), /^mine /m)
    t.notMatch(await machine.get('ls /etc/muster'), /consul-version/, 'an upgrade selects no Consul version')
    t.equal(
      await machine.get('stat -c %U:%G:%a /etc/muster /etc/muster/00-agent.json5'),
      'root:muster:2750\nroot:muster:640',
    )
  })

  await t.test('the packaged agent loads the deployed directory of its node name without a restart', async t => {
    t.match(await machine.get('dpkg-query --show --showformat=\\${Depends} muster'), /\brsync\b/)
    t.match((await machine.sh('muster doctor')).out, /^ok +configuration: .* \/etc\/muster-deploy\/hosts\/mine$/m)
    await deployByHand(t, machine, 'mine')
  })

  await t.test('an upgrade does not restart the agent into an error, and reports why', async t => {
    const before = await property(machine, 'MainPID')
    machine.write('/etc/muster/open.json5', '{ addresses: { http: "0.0.0.0" } }')
    t.match(await machine.sh(`dpkg --install ${deb}`), { code: 0, err: /insecure-port.*was not restarted/s })
    t.equal(await property(machine, 'MainPID'), before)
    machine.write('/etc/default/muster', '# Consent\nMUSTER_OPTIONS=-log-level=info -ui\nMUSTER_INSECURE="1"\n')
    await machine.get(`dpkg --install ${deb} && muster ready -wait=60s`)
    t.not(await property(machine, 'MainPID'), before)
    await machine.get('rm /etc/muster/open.json5 /etc/default/muster && systemctl restart muster')
    await machine.get('muster ready -wait=60s')
  })

  await t.test('the packaged agent reports an unreadable config file, and then binds its API to loopback only', t =>
    unreadableFiles(t, machine),
  )

  await t.test('under systemd, script checks can open /dev/stderr and muster template signals readiness', t =>
    commands(t, machine),
  )

  await t.test(
    'the systemd unit reads /etc/default/muster, and can write to the example paths in the config reference',
    t => examplePaths(t, machine),
  )

  await t.test('systemd retries an agent that cannot start until it can, and the systemd journal explains why', t =>
    failingStart(t, machine),
  )

  await t.test(
    'the packaged agent listens on a configured IP address that the host gets only after the agent has started',
    async t => {
      machine.write('/etc/muster/docker.json5', '{ addresses: { dns: "127.0.0.1 172.17.0.1" } }')
      await machine.get('systemctl restart muster && muster ready -wait=60s')
      await until('the status warns', async () => (await property(machine, 'StatusText')).includes('not-listening'))
      await machine.get('ip link add docker0 type bridge && ip address add 172.17.0.1/16 dev docker0')
      t.ok(await until('DNS listens there', () => machine.get('dig +short @172.17.0.1 -p 8600 web3.service.consul')))
      await machine.get('ip link delete docker0 && rm /etc/muster/docker.json5')
    },
  )

  await t.test('under systemd, the agent can bind port 53, is restarted if it hangs, and stops cleanly', async t => {
    machine.write('/etc/muster/dns.json5', '{ ports: { dns: 53 } }')
    await machine.get('systemctl restart muster && muster ready -wait=60s')
    t.not(await machine.get('dig +short @127.0.0.1 web3.service.consul'), '', 'the agent listens on port 53')
    machine.write('/etc/muster/web4.json5', '{ service: { name: "web4", port: 8080 } }')
    await machine.get('systemctl reload muster')

    const pid = await property(machine, 'MainPID')
    await machine.get(`kill -STOP ${pid}`)
    await until('an agent that hangs is started again', async () => (await property(machine, 'MainPID')) !== pid)
    await machine.get('muster ready -wait=60s')

    await machine.get('systemctl stop muster')
    t.equal(await property(machine, 'Result'), 'success', 'a server that was stopped has not failed')
    machine.write('/etc/muster/server.json5', '{ server: true, bootstrap_expect: 3, bind_addr: "127.0.0.1" }')
    await machine.get('rm -r /var/lib/muster/* && systemctl start muster')
    t.equal(await machine.get('systemctl is-active muster'), 'active', 'the first of three servers counts as started')
    await machine.get('muster leave')
    await until('the agent has left', async () => (await property(machine, 'ActiveState')) === 'inactive')
  })

  await t.test('removing the package stops the agent, and purging it leaves only the data directory', async t => {
    await machine.get('systemctl start muster && apt-get remove --yes muster')
    t.equal(await machine.get('ls /usr/bin/muster /usr/lib/muster 2>/dev/null || true'), '')
    t.equal((await machine.sh('pidof node etcd')).out, '')
    await machine.get('rm /etc/muster/[!0]*')
    t.match((await machine.sh('dpkg --purge muster')).err, /data is left in \/var\/lib\/muster/)
    t.not((await machine.sh('test -e /etc/muster-deploy')).code, 0)
    const after = await files(machine)
    t.strictSame(
      after.filter(file => !before.includes(file) && !file.startsWith('/var/lib/muster/')),
      [],
    )
  })
})

t.test('upgrading the Debian package from the previous release preserves edited settings without a prompt', async t => {
  const machine = await bootMachine(t)
  machine.copy(await previousDebianPackage(), '/root/older.deb')
  machine.copy(packageFile(`_${architecture}.deb`), '/root/muster.deb')
  await machine.get('dpkg --install /root/older.deb && muster ready -wait=60s && muster kv put greeting hello')
  machine.write('/etc/muster/00-agent.json5', '{ data_dir: "/var/lib/muster" }')
  const deployed = `/etc/muster-deploy/common /etc/muster-deploy/hosts/${await machine.get('uname -n')}`
  await machine.get(`install -d -g muster -m 750 /etc/muster-deploy /etc/muster-deploy/hosts ${deployed}`)
  machine.write('/etc/default/muster', `MUSTER_OPTIONS=${deployed.replaceAll('/etc', '-config-dir=/etc')}\n`)
  const before = await machine.get('head /etc/muster/*')
  await machine.get('dpkg --install /root/muster.deb < /dev/null && muster ready -wait=60s')
  t.equal(await machine.get('head /etc/muster/*'), before)
  t.equal(await machine.get('stat -c %U:%G:%a /etc/muster'), 'root:muster:2750')
  t.equal(await machine.get('muster kv get greeting'), 'hello')
  t.match(
    (await machine.sh('muster doctor')).out,
    new RegExp(`^ok +configuration: .* in /etc/muster ${deployed}$`, 'm'),
  )
})

t.test('lintian finds no error in the Debian package', async t => {
  const { code, out } = await run('lintian', ['--fail-on=error', packageFile(`_${architecture}.deb`)], {
    timeout: 900_000,
  })
  t.equal(code, 0, out)
})

t.test('the release archive runs as a service after the documented steps', async t => {
  const machine = await bootMachine(t)
  machine.copy(packageFile(`-linux-${process.arch}.tar.gz`), '/root/muster-0-linux-x64.tar.gz')
  const blocks = fencedBlocks(fs.readFileSync('docs/install-and-upgrade.md', 'utf8'), 'sh')
  await machine.get(`set -e; cd /root\n${blocks.find(({ text }) => text.startsWith('tar '))?.text ?? 'false'}`)
  await tour(t, machine)
  await deployByHand(t, machine, await machine.get('uname -n'))
  t.equal(
    await machine.get('systemctl is-enabled muster && systemd-analyze verify muster-template@a.service 2>&1'),
    'enabled',
  )
})

t.test('the release archive runs wherever it is unpacked, without being installed', async t => {
  const machine = await bootMachine(t)
  machine.copy(packageFile(`-linux-${process.arch}.tar.gz`), '/root/muster.tar.gz')
  await machine.get('mkdir -p /opt/muster /etc/muster')
  await machine.get('tar -xzf /root/muster.tar.gz -C /opt/muster --strip-components=1')
  await machine.get('ln -s /opt/muster/bin/muster /usr/local/bin/muster')
  await machine.get(
    'systemd-run --unit=tried /usr/local/bin/muster agent -config-dir=/etc/muster -data-dir=/var/lib/muster',
  )
  await tour(t, machine)
})
