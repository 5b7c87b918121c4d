// @requires dig root systemd-nspawn qemu-aarch64-static
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { testKeys } from '../../support/identity.js'
import { Network } from '../../support/net.js'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'
import { createVolume, startContainer, unpackImage } from './container.js'
import type { Container, ContainerOptions, Image } from './container.js'
import { previousImage } from './earlier-package.js'
import { controllerOf } from './manifest.js'
import { packageFile, withoutArm64 } from './packages.js'

const image = await unpackImage(t, packageFile(`-linux-${process.arch}-image.tar.gz`))

/** Like `docker run`, with the default command and further flags. */
const startAgent = (t: Test, from: Image, flags: readonly string[] = [], options: ContainerOptions = {}): Container =>
  startContainer(t, from, [...from.Entrypoint, ...from.Cmd, ...flags], options)

const untilReady = (agent: Container) =>
  until('the agent is ready', async () => (await agent.exec('muster', 'ready')).code === 0)

t.test("the container image's default command runs an agent without root, until SIGTERM", async t => {
  t.not(image.User.split(':')[0], '0')
  const { exec, kill, exitCode, output } = startAgent(t, image)
  const [kind, ...check] = image.Healthcheck.Test
  t.equal(kind, 'CMD')
  await until('the health check passes', async () => (await exec(...check)).code === 0)
  t.match((await exec('muster', 'members')).out, /alive/)
  t.match((await exec('etcd', '--version')).out, /^etcd Version: 3\.5\./)
  t.match((await exec('/bin/sh', '-c', 'echo one two | cut -d " " -f 2')).out, 'two', 'script checks have a shell')
  const missing = 'for p in /usr/bin/*; do [ ! -L $p ] || /bin/busybox --list | grep -qx ${p##*/} || echo $p; done'
  t.matchStrict(await exec('sh', '-c', missing), { code: 0, out: /^$/ }, 'busybox has every linked utility')
  await kill('SIGTERM')
  t.equal(await exitCode(), 1, 'the exit code of a server that did not leave')
  t.match(output(), /stopping: signal=SIGTERM/)
})

t.test("the container image's entry point passes on arguments and exit codes", async t => {
  for (const [args, code, output] of [
    [['version'], 0, /^muster v/],
    [['-v'], 0, /^muster v/],
    [['no-such-command'], 127, /no-such-command/],
    [['validate', '/no such file'], 1, /\/no such file/],
  ] as const) {
    const container = startContainer(t, image, [...image.Entrypoint, ...args])
    t.equal(await container.exitCode(), code, args.join(' '))
    t.match(container.output(), output)
    t.notMatch(container.output(), /tini/)
  }
})

t.test("the container image's entry point sends signals to the agent, and not to the agent's children", async t => {
  const mounts = { '/etc/muster': createVolume(t) }
  const script = 'trap "echo > /var/lib/muster/signalled" HUP; echo > /var/lib/muster/started; sleep 600 & wait'
  const settings = { check: { name: 'long', args: ['sh', '-c', script], interval: '1s', timeout: '10m' } }
  fs.writeFileSync(path.join(mounts['/etc/muster'], 'check.json'), JSON.stringify(settings))
  const agent = startAgent(t, image, ['-enable-local-script-checks'], { mounts })
  await until('the check runs', async () => (await agent.exec('ls', '/var/lib/muster/started')).code === 0)
  await agent.kill('SIGHUP')
  await until('the agent has reloaded', () => /reload.*signal/.test(agent.output()))
  t.not((await agent.exec('ls', '/var/lib/muster/signalled')).code, 0)
  await agent.kill('SIGUSR2')
  t.equal(await agent.exitCode(), 1)
  t.match(agent.output(), /stopping for a restart/)
})

t.test("the container image's entry point reaps orphaned processes", async t => {
  const agent = startAgent(t, image)
  await untilReady(agent)
  const orphan = (await agent.exec('sh', '-c', 'sleep 600 > /dev/null 2>&1 & echo $!')).out.trim()
  t.equal((await agent.exec('kill', orphan)).code, 0)
  await until('no zombie is left', async () => (await agent.exec('test', '-e', `/proc/${orphan}`)).code === 1, 30_000)
})

t.test(
  "the Kubernetes manifest's preStop hooks stop agents for a restart, so that they do not leave the cluster",
  async t => {
    const server = startAgent(t, image, ['-server', '-bootstrap-expect=1', '-node=server', '-bind=127.0.0.1'])
    const members = async (): Promise<string> => (await server.exec('muster', 'members')).out
    const lookup = async (): Promise<string> =>
      (await run('nsenter', [`--net=${network}`, 'dig', '+short', '@127.0.0.1', '-p8600', 'web.service.consul'])).out
    await until('the server runs', async () => (await members()).includes('alive'))
    const network = `/proc/${await server.firstProcess()}/ns/net`

    const [{ args = [], lifecycle }] = controllerOf('DaemonSet').spec.template.spec.containers
    const preStop = lifecycle?.preStop.exec.command ?? []
    const mounts = { '/etc/muster': createVolume(t), '/var/lib/muster': createVolume(t) }
    const settings = { bind_addr: '127.0.0.2', retry_join: ['127.0.0.1'], service: { name: 'web', port: 80 } }
    fs.writeFileSync(path.join(mounts['/etc/muster'], 'agent.json'), JSON.stringify(settings))
    // This server has no ACLs, so it cannot issue a join token.
    const flags = args
      .filter(arg => !arg.includes('join_token_file'))
      .map(arg => arg.replace('$(NAME)', 'client').replace('$(ADDRESS)', '127.0.0.2'))
    const startPod = () => startContainer(t, image, [...image.Entrypoint, ...flags], { network, mounts })

    await t.test("a client agent's services stay in DNS after the Kubernetes preStop hook stops it", async t => {
      const pod = startPod()
      await until('the service is in DNS', lookup)
      await pod.exec(...preStop)
      t.match(await members(), /^client: restarting/m)
      t.equal(await lookup(), '127.0.0.2\n')
      t.equal(await pod.exitCode(), 1)
    })

    await t.test('the preStop hook stops an agent that is still starting, and its services stay in DNS', async t => {
      const pod = startPod()
      await pod.exec(...preStop)
      t.match(String(await pod.exitCode()), /^(1|140)$/, 'SIGUSR2 kills an agent that has no handler yet')
      t.equal(await lookup(), '127.0.0.2\n')
    })

    await t.test('after the preStop hook, a node is marked left unless a pod replaces it in time', async t => {
      await until('the grace period is over', async () => !/^client .* alive /m.test(await members()))
      t.match(await members(), /^client .* left /m)
      t.equal(await lookup(), '')
    })

    await t.test('the Kubernetes preStop hook makes a server stop for a restart instead of leaving', async t => {
      const [container] = controllerOf('StatefulSet').spec.template.spec.containers
      await server.exec(...(container.lifecycle?.preStop.exec.command ?? []))
      t.equal(await server.exitCode(), 1)
      t.match(server.output(), /stopping for a restart/)
    })
  },
)

t.test('agents can be upgraded from the container image of the previous release to the current image', async t => {
  const previous = await unpackImage(t, await previousImage())

  await t.test(
    "the current container image opens a single server's previous volume, despite stale locks held by PID 1",
    async t => {
      const options = { mounts: { '/var/lib/muster': createVolume(t) } }
      const flags = ['-pid-file=/var/lib/muster/pid']
      const before = startAgent(t, previous, flags, options)
      await untilReady(before)
      await before.exec('muster', 'kv', 'put', 'color', 'red')
      await before.kill('SIGKILL')
      await before.exitCode()
      const after = startAgent(t, image, flags, options)
      await untilReady(after)
      t.equal((await after.exec('muster', 'kv', 'get', 'color')).out, 'red\n')
    },
  )

  await t.test("a cluster's servers are upgraded to the current container image one at a time", async t => {
    const network = await Network.open(3, { isolated: true })
    t.teardown(() => network.close())
    const flags = ['-server', '-bootstrap-expect=3', '-retry-join=10.0.0.1', '-retry-interval=1s']
    const servers = network.hosts.map(({ name: namespace }, i) => {
      const name = `s${i + 1}`
      const options = { network: `/run/netns/${namespace}`, mounts: { '/var/lib/muster': createVolume(t) } }
      const start = (from: Image) =>
        startAgent(t, from, [...flags, `-encrypt=${testKeys.one}`, `-node=${name}`], options)
      return { name, start, agent: start(previous) }
    })
    const untilHealthy = ({ exec }: Container) =>
      until('all three servers are healthy', async () =>
        /^Failure Tolerance: +1$/m.test((await exec('muster', 'operator', 'autopilot', 'state')).out),
      )
    for (const server of servers) {
      await untilHealthy(server.agent)
      t.equal((await server.agent.exec('muster', 'kv', 'put', `before/${server.name}`, 'x')).code, 0)
      // One server gets no chance to release its locks.
      await server.agent.kill(server.name === 's2' ? 'SIGKILL' : 'SIGTERM')
      await server.agent.exitCode()
      server.agent = server.start(image)
      await untilReady(server.agent)
      t.equal((await server.agent.exec('muster', 'kv', 'put', `after/${server.name}`, 'x')).code, 0)
    }
    for (const { agent } of servers) {
      await untilHealthy(agent)
      t.equal((await agent.exec('muster', 'kv', 'get', '-recurse')).out.match(/:x$/gm)?.length, 6)
    }
  })
})

t.test('the arm64 image runs an agent under QEMU', { skip: withoutArm64('-linux-arm64-image.tar.gz') }, async t => {
  const arm64 = await unpackImage(t, packageFile('-linux-arm64-image.tar.gz'))
  fs.copyFileSync('/usr/bin/qemu-aarch64-static', path.join(arm64.root, 'usr/bin/qemu'))
  fs.chmodSync(path.join(arm64.root, 'usr/bin/qemu'), 0o755)
  const muster = ['/usr/bin/qemu', '/usr/lib/muster/node', '/usr/lib/muster/dist/muster.js']
  const { output } = startContainer(t, arm64, [...muster, ...arm64.Cmd])
  await until('the agent is running', () => output().includes('muster agent running!'))
  t.match(output(), /Store: LMDB in \/var\/lib\/muster/)
})
