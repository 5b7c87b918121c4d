import { smallClusterSize } from './timings.js'

/*
 * Waking up for each heartbeat separately costs a server a wakeup and cold caches every time. In a large cluster it
 * therefore aligns its agents' periodic RPCs to time slots, a few dozen per slot.
 */

/** Maximum slot spacing in ms: a tenth of the heartbeat interval of the smallest cluster that uses slots. */
const maxSlotMs = 512
/** The maximum spacing applies up to this many members. Each doubling halves it, so that no slot delays other work. */
const membersOfMaxSlot = 2048

/**
 * Rounds a delay so that it ends at the nearest slot. Returns it unchanged in a small cluster.
 * @param delay in ms; at least a few seconds
 * @param now the server's monotonic time in ms
 * @param members number of members in the datacenter
 */
export function delayToSlot(delay: number, now: number, members: number): number {
  if (members <= smallClusterSize) return delay
  const slotMs = maxSlotMs / 2 ** Math.max(0, Math.ceil(Math.log2(members / membersOfMaxSlot)))
  return Math.round(Math.round((now + delay) / slotMs) * slotMs - now)
}
