import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import type { Network } from './net.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

/** A capture of the traffic between the hosts of a network, without the test's own packets. */
export interface Capture {
  /** Stops the capture, and returns the payload of each direction of each TCP connection and UDP flow. */
  stop(): Promise<readonly Buffer[]>
}

/**
 * Starts capturing with tcpdump, and resolves once it is listening.
 * @param filter selects packets, such as `dst host ADDRESS`
 */
export async function startCapture(t: Test, network: Network, filter = 'ip'): Promise<Capture> {
  const file = path.join(temporaryDirectory(t), 'packets')
  const tcpdump = spawn(
    ...network.onLan('tcpdump', [
      // Otherwise the kernel buffers the last packets, and they are lost when the capture stops.
      '--immediate-mode',
      // In KiB. In this mode each packet takes the maximum size, so the default buffer holds only a few dozen.
      ...['-B', '262144'],
      ...['-i', 'br0', '-U', '-Z', 'root', '-w', file],
      `${filter} and (tcp or udp) and not host ${network.testAddress}`,
    ]),
    { stdio: ['ignore', 'ignore', 'pipe'] },
  )
  const exited = new Promise<void>(resolve => {
    tcpdump.once('exit', () => {
      resolve()
    })
  })
  t.teardown(() => {
    tcpdump.kill('SIGKILL')
    return exited
  })
  let stderr = ''
  tcpdump.stderr.on('data', (chunk: Buffer) => {
    stderr += String(chunk)
  })
  await until('tcpdump listens', () => {
    if (tcpdump.exitCode !== null) throw new Error(stderr)
    return stderr.includes('listening on')
  })
  return {
    stop: async () => {
      tcpdump.kill('SIGINT')
      await exited
      if (!stderr.includes('\n0 packets dropped by kernel')) t.comment(`tcpdump: ${stderr}`)
      return parseStreams(fs.readFileSync(file))
    },
  }
}

/** Header sizes in a pcap file, in bytes. */
const headers = { file: 24, packet: 16, ethernet: 14 } as const

/** The IP protocol number of TCP. All other captured packets are UDP, whose header has 8 bytes. */
const tcp = 6

/** Returns the payload that each side of each connection sent, in capture order. */
function parseStreams(capture: Buffer): readonly Buffer[] {
  const connections = new Map<string, Buffer[]>()
  for (let at: number = headers.file; at + headers.packet <= capture.length;) {
    const length = capture.readUInt32LE(at + 8)
    const ip = capture.subarray(at + headers.packet + headers.ethernet, at + headers.packet + length)
    at += headers.packet + length
    const protocol = ip[9] ?? 0
    const message = ip.subarray(((ip[0] ?? 0) & 0x0f) * 4, ip.readUInt16BE(2))
    const content = message.subarray(protocol === tcp ? ((message[12] ?? 0) >> 4) * 4 : 8)
    // Addresses and ports of both ends.
    const name = `${protocol} ${ip.toString('hex', 12, 20)} ${message.toString('hex', 0, 4)}`
    const known = connections.get(name)
    if (known === undefined) connections.set(name, [content])
    else known.push(content)
  }
  return [...connections.values()].map(parts => Buffer.concat(parts))
}
