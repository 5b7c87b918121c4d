// @requires dig root systemd-nspawn qemu-aarch64-static
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { controllerOf } from './manifest.js'
import { packageFile, withoutArm64 } from './packages.js'

/** The image's settings, as an engine for containers reads them. */
interface Configuration {
  readonly config: {
    readonly User: string
    readonly Env: readonly string[]
    readonly Entrypoint: readonly string[]
    readonly Cmd: readonly string[]
    readonly Healthcheck: { readonly Test: readonly string[] }
    readonly WorkingDir: string
  }
}

type Image = Configuration['config'] & { readonly root: string }

/** Unpacks the image of a platform; gives its settings and the folder of its files. */
async function unpacked(t: Test, platform: string): Promise<Image> {
  const [image, root] = [temporaryDirectory(t), temporaryDirectory(t)]
  await run('tar', ['-xzf', packageFile(`-${platform}-image.tar.gz`), '-C', image])
  const read = (name: string): unknown => JSON.parse(fs.readFileSync(path.join(image, name), 'utf8'))
  const [manifest] = read('manifest.json') as [{ Config: string; Layers: readonly string[] }]
  for (const layer of manifest.Layers) await run('tar', ['-xf', path.join(image, layer), '-C', root])
  for (const name of ['proc', 'dev']) fs.mkdirSync(path.join(root, name), { recursive: true })
  fs.chmodSync(root, 0o755)
  return { ...(read(manifest.Config) as Configuration).config, root }
}

/** What a command line begins with to see the image's files only. */
const inRoot = (root: string, user: string): readonly string[] => ['/usr/sbin/chroot', `--userspec=${user}`, root]

/**
 * Runs the image as a container would be: the first process of its own, as the image's user. It has no network, or
 * shares that of the process `neighbor`.
 */
function start(t: Test, { root, User, Env }: Image, command: readonly string[], neighbor?: string) {
  const script = `ip link set lo up && mount -t proc proc ${root}/proc && mount --bind /dev ${root}/dev && exec env -i "$@"`
  const [program, ...network] =
    neighbor === undefined ? ['unshare', '--net'] : ['nsenter', '-t', neighbor, '--net', 'unshare']
  const child = spawn(
    program,
    [...network, '--fork', '--pid', '--mount', 'sh', '-c', script, 'sh', ...Env, ...inRoot(root, User), ...command],
    { stdio: ['ignore', 'pipe', 'pipe'] },
  )
  let output = ''
  child.stdout.on('data', (text: Buffer) => (output += text.toString()))
  const ended = new Promise(resolve => child.once('exit', resolve))
  t.teardown(async () => {
    // Who has become another user no longer ends with its parent.
    await run('pkill', ['-KILL', '--parent', String(child.pid)])
    await ended
  })
  const firstProcess = (): Promise<string> =>
    until('it has a first process', async () => (await run('pgrep', ['--parent', String(child.pid)])).out.trim())
  const inside = async (...args: readonly string[]) =>
    run('nsenter', ['-t', await firstProcess(), '--pid', '--net', 'env', '-i', ...Env, ...inRoot(root, User), ...args])
  const exitCode = async (): Promise<number | null> => {
    await until('it has exited', () => child.exitCode !== null)
    return child.exitCode
  }
  return { exitCode, firstProcess, inside, output: () => output }
}

t.test('the image runs as its first process, not as root, and ends when it is told to', async t => {
  const image = await unpacked(t, `linux-${process.arch}`)
  const { User, Entrypoint, Cmd, Healthcheck } = image
  t.not(User.split(':')[0], '0')
  const { exitCode, firstProcess, inside } = start(t, image, [...Entrypoint, ...Cmd])
  const [kind, ...check] = Healthcheck.Test
  t.equal(kind, 'CMD')
  await until('its health check says that it is well', async () => (await inside(...check)).code === 0)
  t.match((await inside('muster', 'members')).out, /alive/)
  t.match((await inside('etcd', '--version')).out, /^etcd Version: 3/)
  t.match((await inside('sh', '-c', 'echo one two | cut -d " " -f 2')).out, 'two', 'scripts of checks have a shell')
  process.kill(Number(await firstProcess()), 'SIGTERM')
  t.equal(await exitCode(), 1, 'a server that is stopped')
})

t.test("the Kubernetes manifest's preStop hooks", async t => {
  const [serverImage, image] = [await unpacked(t, `linux-${process.arch}`), await unpacked(t, `linux-${process.arch}`)]
  const serverFlags = ['-server', '-bootstrap-expect=1', '-node=server', '-bind=127.0.0.1']
  const server = start(t, serverImage, [...image.Entrypoint, ...image.Cmd, ...serverFlags])
  const members = async (): Promise<string> => (await server.inside('muster', 'members')).out
  const lookUp = async (): Promise<string> =>
    (await run('nsenter', ['-t', network, '--net', 'dig', '+short', '@127.0.0.1', '-p8600', 'web.service.consul'])).out
  await until('the server runs', async () => (await members()).includes('alive'))
  const network = await server.firstProcess()

  const [{ args, lifecycle }] = controllerOf('DaemonSet').spec.template.spec.containers
  const settings = { bind_addr: '127.0.0.2', retry_join: ['127.0.0.1'], service: { name: 'web', port: 80 } }
  fs.writeFileSync(path.join(image.root, 'etc/muster/agent.json'), JSON.stringify(settings))
  const flags = args.map(arg => arg.replace('$(NAME)', 'client').replace('$(ADDRESS)', '127.0.0.2'))
  const startPod = () => start(t, image, [...image.Entrypoint, ...flags], network)

  await t.test('keep the services of a client agent until its next pod runs', async t => {
    const pod = startPod()
    await until('the service is in DNS', lookUp)
    await pod.inside(...lifecycle.preStop.exec.command)
    t.match(await members(), /^client: restarting/m)
    t.equal(await lookUp(), '127.0.0.2\n')
    t.equal(await pod.exitCode(), 1)
  })

  await t.test('stop an agent that is still loading', async t => {
    const pod = startPod()
    await pod.inside(...lifecycle.preStop.exec.command)
    t.equal(await pod.exitCode(), 1)
    t.match(pod.output(), /stopping for a restart/)
    t.equal(await lookUp(), '127.0.0.2\n')
  })

  await t.test('let a node leave if no pod follows', async t => {
    await until('the grace is over', async () => !/^client .* alive /m.test(await members()))
    t.match(await members(), /^client .* left /m)
    t.equal(await lookUp(), '')
  })

  await t.test('stop a server for a restart', async t => {
    const [container] = controllerOf('StatefulSet').spec.template.spec.containers
    await server.inside(...container.lifecycle.preStop.exec.command)
    t.match(server.output(), /stopping for a restart/)
    t.equal(await server.exitCode(), 1)
  })
})

t.test('the image for the other processor', { skip: withoutArm64('-linux-arm64-image.tar.gz') }, async t => {
  const image = await unpacked(t, 'linux-arm64')
  const { root } = image
  fs.copyFileSync('/usr/bin/qemu-aarch64-static', path.join(root, 'usr/bin/qemu'))
  fs.chmodSync(path.join(root, 'usr/bin/qemu'), 0o755)
  const muster = ['/usr/bin/qemu', '/usr/lib/muster/node', '/usr/lib/muster/dist/muster.js']
  const options = ['agent', '-config-dir=/etc/muster', '-data-dir=/var/lib/muster']
  const { output } = start(t, image, [...muster, ...options])
  await until('it runs on its own store', () => output().includes('muster agent running!'))
  t.match(output(), /Store: LMDB in \/var\/lib\/muster/)
})
