// @requires etcd
import path from 'node:path'
import type { Test } from 'tap'
import {
  openEtcdProcess,
  type EtcdProcess,
  type EtcdProcessOptions,
  type EtcdState,
} from '../../../../../src/store/etcd/supervisor/index.js'
import type { MemberIdentity } from '../../../../../src/store/etcd/supervisor/options.js'
import { systemClock } from '../../../../../src/lib/async/clock.js'
import { readEncryptionKey } from '../../../../../src/lib/tls/index.js'
import { loopbackAddress } from '../../../../support/loopback-address.js'
import { killAll, processesOf } from '../../../../support/processes.js'
import { RecordingLog } from '../../../../support/recording-log.js'
import { RecordingMetrics } from '../../../../support/recording-metrics.js'
import { temporaryDirectory } from '../../../../support/temporary-directory.js'
import { until } from '../../../../support/until.js'

/** An etcd child under test. */
export interface Child {
  readonly process: EtcdProcess
  readonly directory: string
  readonly address: string
  readonly log: RecordingLog
  readonly states: readonly EtcdState[]
}

export const raftPort = 2380

/** Options of a child that listens on one loopback address. */
export const childOptions = (
  directory: string,
  address: string,
  name: string,
  log = new RecordingLog(),
): EtcdProcessOptions => ({
  program: 'etcd',
  directory,
  name,
  bindAddress: address,
  advertiseAddress: address,
  port: raftPort,
  space: { quota: 2 ** 31, headroom: 2 ** 30 },
  raftMultiplier: 5,
  log,
  clock: systemClock,
  metrics: new RecordingMetrics(),
})

/**
 * Opens an etcd supervisor on a new or existing directory. Teardown stops it and any process that uses the directory.
 */
export async function openChild(
  t: Test,
  options: Partial<EtcdProcessOptions> & { readonly address?: string } = {},
): Promise<Child> {
  const directory = options.directory ?? path.join(temporaryDirectory(t), 'etcd')
  const address = options.address ?? (await loopbackAddress())
  const log = new RecordingLog()
  const { address: _address, ...given } = options
  const process = openEtcdProcess({ ...childOptions(directory, address, 'n1', log), ...given, directory })
  const states: EtcdState[] = []
  process.onState(state => {
    states.push(state)
  })
  // The supervisor's timers are unref'd, so without this timer the test process would exit.
  const alive = setInterval(() => undefined, 60_000)
  t.teardown(async () => {
    await process.stop()
    process.admin.close()
    killAll(processesOf([directory]))
    clearInterval(alive)
  })
  return { process, directory, address, log, states }
}

/** Builds a member identity from encryption keys as written in a config file. The first is the primary key. */
export const identityBy = (node: string, keys: readonly string[], verifyOutgoing = true): MemberIdentity => ({
  keyring: { keys: keys.map(readEncryptionKey), verifyOutgoing },
  node,
  datacenter: 'dc1',
})

/** Adds a member as a learner through `first`, and resolves when it has a leader. */
export async function addLearner(
  t: Test,
  first: Child,
  existing?: Child,
  name = 'n2',
  identity?: MemberIdentity,
): Promise<{ readonly second: Child; readonly id: string }> {
  const second = existing ?? (await openChild(t, { name, ...(identity && { identity }) }))
  await until('the first member has a leader', async () => (await first.process.admin.status()).leader !== '')
  // etcd may reject a membership change right after another one, so retry.
  const { member, members } = await until('etcd accepts the learner', () =>
    first.process.admin.addLearner([second.process.peerUrl]).catch(() => undefined),
  )
  await second.process.start({
    how: 'join',
    members: members.map(({ name, peerUrls }) => ({ name, peerUrl: peerUrls[0] ?? '' })),
  })
  await until(
    'the learner runs and has a leader',
    async () => second.process.state === 'running' && (await second.process.admin.status()).leader !== '',
  )
  return { second, id: member.id }
}

/** Returns the PID of the etcd that uses a directory. */
export const livingPid = (directory: string): number | undefined => processesOf([directory], 'etcd')[0]

/** Returns a promise's rejection. Rejects if the promise resolves. */
export async function caught(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise
  } catch (error) {
    return error
  }
  throw new Error('nothing was rejected')
}
