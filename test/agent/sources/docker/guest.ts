// @requires root debootstrap mke2fs qemu-system-x86_64
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { debianRoot, must } from '../../../system/packaging/debian-root.js'
import { loopbackAddress } from '../../../support/loopback-address.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'

const packages = ['linux-image-cloud-amd64', 'docker.io', 'iproute2', 'kmod', 'iptables']

/** The guest's first process. It restarts dockerd for each line on the console. */
const init = `#!/bin/sh
export PATH=/usr/sbin:/usr/bin
mount -t tmpfs tmpfs /run
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t devpts devpts /dev/pts
modprobe -a virtio_net overlay
ip link set lo up
ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
ip route add default via 10.0.2.2
# dockerd gives its own containerd 15 seconds to start, which is too short on a busy emulator.
containerd &
until ctr version > /dev/null; do sleep 1; done
while :; do
  dockerd --containerd /run/containerd/containerd.sock --host tcp://0.0.0.0:2375 --tls=false &
  read line
  kill $!
  wait $!
done
`

/** Boots Debian's Docker in an emulated machine that can reach nothing, and forwards its API to a loopback port. */
export async function bootDockerGuest(t: Test): Promise<{ readonly host: string; readonly restartEngine: () => void }> {
  const root = await debianRoot('debian-docker', [`--include=${packages.join(',')}`])
  fs.writeFileSync(path.join(root, 'start'), init, { mode: 0o755 })
  const disk = path.join(temporaryDirectory(t), 'disk')
  await must('mke2fs', ['-q', '-t', 'ext4', '-d', root, disk, '2G'])
  const address = `${await loopbackAddress()}:12375`
  const qemu = spawn('qemu-system-x86_64', [
    ...['-accel', 'tcg', '-m', '1024', '-nodefaults', '-display', 'none', '-serial', 'stdio', '-no-reboot'],
    ...['-kernel', path.join(root, 'vmlinuz'), '-initrd', path.join(root, 'initrd.img')],
    ...['-append', 'root=/dev/vda rw init=/start console=ttyS0 net.ifnames=0 panic=-1 quiet'],
    ...['-drive', `file=${disk},format=raw,if=virtio,cache=unsafe`, '-device', 'virtio-rng-pci'],
    ...['-nic', `user,model=virtio-net-pci,restrict=on,hostfwd=tcp:${address}-:2375`],
  ])
  let output = ''
  for (const stream of [qemu.stdout, qemu.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const ended = once(qemu, 'exit')
  t.teardown(async () => {
    qemu.kill('SIGKILL')
    await ended
  })
  await until(
    'the guest has booted or failed',
    () => output.includes('API listen on') || qemu.exitCode !== null,
    600_000,
  ).catch(() => undefined)
  if (!output.includes('API listen on')) throw new Error(`Docker did not start in the guest:\n${output.slice(-4000)}`)
  return {
    host: `tcp://${address}`,
    restartEngine: () => {
      qemu.stdin.write('\n')
    },
  }
}
