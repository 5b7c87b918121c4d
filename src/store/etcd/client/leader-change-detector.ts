import type { EtcdClient } from './etcd-client.js'
import { methods } from './protocol/methods.js'

/** How long a write is in flight before its etcd endpoint's status is polled. */
const suspectAfterMs = 400
const pollIntervalMs = 100
/** A polled member that commits nothing for this long counts as partitioned. Its own election may take 2 s. */
const stalledAfterMs = 800

/**
 * Detects a write that will get no response: a proposal for a dead or unreachable leader is lost, and etcd reports that
 * only after 7 seconds. Calls `onChange` once, when there is a leader in a later term, or when the channel has failed
 * over because the endpoint has no leader or has stalled. Returns a function that stops the polling.
 * @param sentInTerm the Raft term in which the write was sent, or 0 if unknown
 */
export function detectLeaderChange(client: EtcdClient, sentInTerm: number, onChange: () => void): () => void {
  const { channel, clock } = client
  const { endpoint } = channel
  let stopped = false
  let knownTerm = sentInTerm
  let lastRaftIndex: string | undefined
  let advancedAt = clock.monotonic() + suspectAfterMs
  const isWriteLost = async (): Promise<boolean> => {
    if (channel.endpoint !== endpoint) return true
    const status = await channel.call(methods.status, {}, { timeout: 2 * pollIntervalMs }).catch(() => undefined)
    if (status !== undefined) {
      const term = Number(status.raftTerm)
      if (knownTerm === 0) knownTerm = term
      if (term > knownTerm && status.leader !== '0') return true
      if (lastRaftIndex !== undefined && lastRaftIndex !== status.raftIndex) advancedAt = clock.monotonic()
      lastRaftIndex = status.raftIndex
    }
    if (stopped || !channel.hasAlternatives) return false
    if (status?.leader !== '0' && clock.monotonic() - advancedAt < stalledAfterMs) return false
    channel.failOver(endpoint)
    return true
  }
  const poll = (): void => {
    void isWriteLost().then(lost => {
      if (stopped) return
      if (lost) onChange()
      else timer = clock.after(pollIntervalMs, poll)
    })
  }
  let timer = clock.after(suspectAfterMs, poll)
  return () => {
    stopped = true
    timer.cancel()
  }
}
