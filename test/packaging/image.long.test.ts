// @requires root systemd-nspawn qemu-aarch64-static
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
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

/** Unpacks the image of a platform; gives its settings and the folder of its files. */
async function unpacked(t: Test, platform: string): Promise<Configuration['config'] & { readonly root: string }> {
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

/** Runs the image as a container would be: the first process of its own, without a network, as the image's user. */
function start(t: Test, root: string, user: string, command: readonly string[], env: readonly string[]) {
  const script = `ip link set lo up && mount -t proc proc ${root}/proc && mount --bind /dev ${root}/dev && exec env -i "$@"`
  const child = spawn(
    'unshare',
    ['--fork', '--pid', '--mount', '--net', 'sh', '-c', script, 'sh', ...env, ...inRoot(root, user), ...command],
    { stdio: ['ignore', 'pipe', 'pipe'] },
  )
  const ended = new Promise<number | null>(resolve => child.once('exit', resolve))
  t.teardown(async () => {
    // Who has become another user no longer ends with its parent.
    await run('pkill', ['-KILL', '--parent', String(child.pid)])
    await ended
  })
  return { child, ended }
}

t.test('the image runs as its first process, not as root, and ends when it is told to', async t => {
  const { root, User, Env, Entrypoint, Cmd, Healthcheck } = await unpacked(t, `linux-${process.arch}`)
  t.not(User.split(':')[0], '0')
  const { child, ended } = start(t, root, User, [...Entrypoint, ...Cmd], Env)
  const first = await until('it has a first process', async () =>
    (await run('pgrep', ['--parent', String(child.pid)])).out.trim(),
  )
  const inside = (...command: string[]) =>
    run('nsenter', ['-t', first, '--pid', '--net', 'env', '-i', ...Env, ...inRoot(root, User), ...command])
  const [kind, ...check] = Healthcheck.Test
  t.equal(kind, 'CMD')
  await until('its health check says that it is well', async () => (await inside(...check)).code === 0)
  t.match((await inside('muster', 'members')).out, /alive/)
  t.match((await inside('etcd', '--version')).out, /^etcd Version: 3/)
  t.match((await inside('sh', '-c', 'echo one two | cut -d " " -f 2')).out, 'two', 'scripts of checks have a shell')
  process.kill(Number(first), 'SIGTERM')
  t.equal(await ended, 1, 'a server that is stopped')
})

t.test('the image for the other processor', { skip: withoutArm64('-linux-arm64-image.tar.gz') }, async t => {
  const { root, User, Env } = await unpacked(t, 'linux-arm64')
  fs.copyFileSync('/usr/bin/qemu-aarch64-static', path.join(root, 'usr/bin/qemu'))
  fs.chmodSync(path.join(root, 'usr/bin/qemu'), 0o755)
  const muster = ['/usr/bin/qemu', '/usr/lib/muster/node', '/usr/lib/muster/dist/muster.js']
  const options = ['agent', '-config-dir=/etc/muster', '-data-dir=/var/lib/muster']
  const { child } = start(t, root, User, [...muster, ...options], Env)
  let output = ''
  child.stdout.on('data', (text: Buffer) => (output += text.toString()))
  await until('it runs on its own store', () => output.includes('muster agent running!'))
  t.match(output, /Store: LMDB in \/var\/lib\/muster/)
})
