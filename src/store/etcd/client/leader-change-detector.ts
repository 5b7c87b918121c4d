import type { Caller } from './caller.js'
import { methods } from './protocol/methods.js'

/** How long a batch is in flight before its endpoint is polled. */
const suspectAfterMs = 400
const interval = 100
/** A polled member that commits nothing for this long counts as partitioned. Its own election may take 2 s. */
const stalledAfterMs = 800

/**
 * Detects a write that will get no response: a proposal for a dead or unreachable leader is lost, and etcd reports that
 * only after 7 seconds. Calls `onChange` once, when there is a leader in a later term, or when the channel has failed
 * over because the endpoint has no leader or has stalled. Returns a function that stops the polling.
 */
export function detectLeaderChange(caller: Caller, sentIn: number, on: () => void): () => void {
  const { channel, clock } = caller
  const { endpoint } = channel
  let over = false
  let known = sentIn
  let committed: string | undefined
  let advancedAt = clock.monotonic() + suspectAfterMs
  const isLost = async (): Promise<boolean> => {
    if (channel.endpoint !== endpoint) return true
    const status = await channel.call(methods.status, {}, { timeout: 2 * interval }).catch(() => undefined)
    if (status !== undefined) {
      const term = Number(status.raftTerm)
      if (known === 0) known = term
      if (term > known && status.leader !== '0') return true
      if (committed !== undefined && committed !== status.raftIndex) advancedAt = clock.monotonic()
      committed = status.raftIndex
    }
    if (over || !channel.hasAlternatives) return false
    if (status?.leader !== '0' && clock.monotonic() - advancedAt < stalledAfterMs) return false
    channel.leave(endpoint)
    return true
  }
  const poll = (): void => {
    void isLost().then(lost => {
      if (over) return
      if (lost) on()
      else timer = clock.after(interval, poll)
    })
  }
  let timer = clock.after(suspectAfterMs, poll)
  return () => {
    over = true
    timer.cancel()
  }
}
