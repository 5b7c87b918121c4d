/*
 * A server that is woken for each heartbeat by itself pays for waking up, and for cold caches, every time. So in a
 * large cluster it has the periodic calls of its agents come in slots, a few dozen at a time.
 */

/** Up to this many members a slot would hold a few calls only. */
const fewMembers = 128
/** Milliseconds between two slots at most: a tenth of the time between the heartbeats of the smallest such cluster. */
const maxSlotMs = 512
/** Up to this many members slots are that far apart. Each doubling halves it, so that no slot holds up other work. */
const membersOfMaxSlot = 2048

/**
 * The delay nearest to a wanted one that ends at a slot; in a small cluster the wanted one.
 * @param delay ms, some seconds at least
 * @param now the server's monotonic ms
 * @param members of the datacenter
 */
export function delayToSlot(delay: number, now: number, members: number): number {
  if (members <= fewMembers) return delay
  const slotMs = maxSlotMs / 2 ** Math.max(0, Math.ceil(Math.log2(members / membersOfMaxSlot)))
  return Math.round(Math.round((now + delay) / slotMs) * slotMs - now)
}
