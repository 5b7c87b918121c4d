import { announceAddress, recordPeerUrl } from '../join/announce-address.js'
import type { EffectDeps } from './effect-deps.js'
import { joinRaft, wasRemoved } from '../join/join-raft.js'
import { bootstrapCluster } from '../discovery/bootstrap-cluster.js'
import { pause } from '../../../lib/async/pause.js'
import { releaseMembership, leaveCluster } from '../join/leave-cluster.js'
import { startOver, type MemberContext } from '../member-context.js'
import { recover } from '../recovery/recover-cluster.js'
import { survivors } from '../recovery/recovery-request.js'
import { awaitVote, resume, isReplaceable } from '../join/resume.js'
import type { Effects } from './runner.js'
import type { Disk, Outcome } from './event.js'

/** How long a silent server that is not a member stays known. */
const nonMemberTimeoutMs = 60_000

/** Runs a member's periodic maintenance: handshakes with the other servers and checks that it is still a member. */
async function runUpkeep(life: MemberContext, since: number): Promise<Outcome> {
  const { contacts, member, clock, signal, process } = life
  await contacts.round(signal)
  recordPeerUrl(life)
  const { status } = member
  if (await isReplaceable(life)) return { type: 'unusable', reason: 'its data is damaged' }
  if (process.state === 'removed') return { type: 'unusable', reason: 'the cluster has removed it' }
  if (status !== undefined && member.leader.address === '' && (await wasRemoved(life, status)))
    return { type: 'unusable', reason: 'it is no longer a member of the cluster' }
  if (member.leader.address !== '' && clock.monotonic() - since >= nonMemberTimeoutMs) forgetNonMembers(life)
  return { type: 'tended', at: clock.monotonic() }
}

/** Forgets servers that are not members and have been silent for too long. */
function forgetNonMembers({ contacts, member }: Pick<MemberContext, 'contacts' | 'member'>): void {
  for (const { id } of contacts.others()) {
    const isMember = member.members.some(({ name }) => name === id)
    if (!isMember && (contacts.silence(id) ?? 0) > nonMemberTimeoutMs) contacts.forget(id)
  }
}

type Jobs = Effects['jobs']
type StartJobs = Pick<Jobs, 'read-disk' | 'recover' | 'announce-address' | 'resume'>
type MemberJobs = Pick<Jobs, 'search' | 'found' | 'enter' | 'await-vote' | 'tend' | 'pause' | 'clear'>
type EndJobs = Pick<Jobs, 'depart' | 'give-back' | 'say-farewell' | 'stop-etcd'>

/** Implements the jobs of the state machine. `etcdStop.promise` resolves when a requested stop of etcd is done. */
export const jobEffects = (deps: EffectDeps, stop: { readonly begun: Promise<void> }): Jobs => ({
  ...startJobs(deps),
  ...memberJobs(deps),
  ...endJobs(deps, stop),
})

const startJobs = ({ life, tell }: EffectDeps): StartJobs => ({
  'read-disk': async () => ({ type: 'disk-read', disk: await readDisk(life) }),
  'recover': async ({ listed }) => {
    const outcome = await recover(life, listed, position => {
      tell({ type: 'position-known', position })
    })
    return outcome === 'superseded'
      ? { type: 'superseded' }
      : { type: 'recovered', cluster: life.member.status?.cluster ?? '', at: life.clock.monotonic() }
  },
  'announce-address': async () => {
    await announceAddress(life)
    return { type: 'address-announced' }
  },
  'resume': () => resume(life),
})

function memberJobs({ life, search }: EffectDeps): MemberJobs {
  const { clock, signal, contacts, newToken } = life
  return {
    'search': async () => {
      const found = await search.round()
      if (found === undefined) return { type: 'nothing-found' }
      return found.do === 'found'
        ? { type: 'may-found' }
        : { type: 'cluster-found', through: found.id, token: newToken() }
    },
    'found': async () => ({ type: 'founded', cluster: await bootstrapCluster(life), at: clock.monotonic() }),
    'enter': async ({ through, token }) => {
      const server = contacts.get(through)
      const cluster = server === undefined ? undefined : await joinRaft(life, server, token)
      return cluster === undefined ? { type: 'not-entered' } : { type: 'entered', cluster, at: clock.monotonic() }
    },
    'await-vote': () => awaitVote(life),
    'tend': ({ since }) => runUpkeep(life, since),
    'pause': async ({ ms }) => {
      await pause(clock, ms, signal)
      return { type: 'paused' }
    },
    'clear': async () => {
      await startOver(life)
      return { type: 'cleared' }
    },
  }
}

const endJobs = ({ life, group, raft }: EffectDeps, stop: { readonly begun: Promise<void> }): EndJobs => ({
  'depart': async () => {
    await leaveCluster(life, raft)
    return { type: 'departed' }
  },
  'give-back': async ({ when }) => {
    if (when === 'always' || life.record.facts.entering === true) await releaseMembership(life)
    return { type: 'place-given-back' }
  },
  'say-farewell': async () => {
    await group.farewell()
    return { type: 'farewell-said' }
  },
  'stop-etcd': async () => {
    await stop.begun
    await life.process.stop()
    return { type: 'etcd-stopped' }
  },
})

/**
 * Reads the persisted state at startup.
 * @throws MusterError CLUSTER_RECOVERY_FILE if `raft/peers.json` is unusable
 */
async function readDisk(life: Pick<MemberContext, 'files' | 'self' | 'process' | 'record' | 'log'>): Promise<Disk> {
  const { process, record } = life
  // Let the caller register its handlers first.
  await Promise.resolve()
  const listed = survivors(life)
  const { cluster, founding, peerUrl } = record.facts
  return {
    hasData: process.hasData,
    listed,
    cluster,
    decided: founding.decided === true,
    moved: peerUrl !== undefined && peerUrl !== process.peerUrl,
  }
}
