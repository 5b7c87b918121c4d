// @requires qemu-aarch64-static
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'
import { debianRoot, must } from './debian-root.js'
import { mountOverlay } from './machine.js'
import { packageFile, withoutArm64 } from './packages.js'

/** Registers QEMU for arm64 programs in any root directory, unless the machine already has such a handler. */
async function emulate(t: Test): Promise<void> {
  const kinds = '/proc/sys/fs/binfmt_misc'
  if (!fs.existsSync(`${kinds}/register`)) {
    await must('mount', ['-t', 'binfmt_misc', 'binfmt_misc', kinds])
    t.teardown(() => run('umount', [kinds]))
  }
  if (fs.readdirSync(kinds).some(name => name.endsWith('aarch64'))) return
  // The magic bytes of a 64-bit arm64 ELF file, and their mask.
  const begins = String.raw`\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00`
  const count = String.raw`\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff`
  fs.writeFileSync(`${kinds}/register`, `:muster-aarch64:M::${begins}:${count}:/usr/bin/qemu-aarch64-static:F`)
  t.teardown(() => {
    fs.writeFileSync(`${kinds}/muster-aarch64`, '-1')
  })
}

t.test('the arm64 Debian package installs, runs and can be purged', { skip: withoutArm64('_arm64.deb') }, async t => {
  await emulate(t)
  const root = await mountOverlay(t, await debianRoot('debian-arm64', ['--arch=arm64', '--include=libatomic1,rsync']))
  const inside = (...command: string[]): string[] => ['--mount', '--net', '--pid', '--fork', 'chroot', root, ...command]
  const get = async (...command: string[]): Promise<string> => {
    const { code, out, err } = await run('unshare', inside(...command), { timeout: 300_000 })
    if (code !== 0) throw new Error(`${command.join(' ')}: exit code ${code}\n${out}${err}`)
    return out.trim()
  }
  fs.copyFileSync(packageFile('_arm64.deb'), path.join(root, 'muster.deb'))
  await get('dpkg', '--install', '/muster.deb')
  t.match(await get('muster', 'version'), /^muster v\d/)
  t.equal(await get('stat', '-c', '%U:%a', '/var/lib/muster'), 'muster:750')

  // As the unit starts it.
  const script = 'ip link set lo up && mount -t proc proc "$1/proc" && exec chroot --userspec=muster:muster "$@"'
  const agent = ['/usr/bin/muster', 'agent', '-config-dir=/etc/muster']
  const child = spawn('unshare', ['--mount', '--net', '--pid', '--fork', 'sh', '-c', script, 'sh', root, ...agent], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const ended = new Promise(resolve => child.once('exit', resolve))
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text: Buffer) => {
      output += text.toString()
    })
  try {
    await until('the agent is running', () => output.includes('muster agent running!'), 120_000)
  } catch (error) {
    throw new Error(output, { cause: error })
  } finally {
    // A process that has changed its user does not exit with its parent, but the parent exits with it.
    await run('pkill', ['-KILL', '--parent', String(child.pid)])
    await ended
  }
  t.match(output, /Store: LMDB in \/var\/lib\/muster/)
  await get('dpkg', '--purge', 'muster')
  t.notOk(fs.existsSync(path.join(root, 'usr/lib/muster')))
})
