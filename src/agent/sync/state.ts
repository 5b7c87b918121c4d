/**
 * State of the anti-entropy sync. `full` compares everything and `pushing` sends local changes. After a failure the
 * state is `behind` until a full sync succeeds. Changes are still attempted meanwhile (`trying`), since a client may be
 * waiting for them.
 */
export type SyncState = 'idle' | 'full' | 'pushing' | 'behind' | 'trying' | 'stopped'

/** If `full-due` or `changes-due` occurs during a sync, the caller fires it again afterward. */
export type SyncEvent = 'full-due' | 'changes-due' | 'succeeded' | 'failed' | 'stop'

const stays = (state: SyncState): Readonly<Record<SyncEvent, SyncState>> => ({
  'full-due': state,
  'changes-due': state,
  'succeeded': state,
  'failed': state,
  'stop': 'stopped',
})

const table: Readonly<Record<SyncState, Readonly<Record<SyncEvent, SyncState>>>> = {
  idle: { ...stays('idle'), 'full-due': 'full', 'changes-due': 'pushing' },
  full: { ...stays('full'), succeeded: 'idle', failed: 'behind' },
  pushing: { ...stays('pushing'), succeeded: 'idle', failed: 'behind' },
  behind: { ...stays('behind'), 'full-due': 'full', 'changes-due': 'trying' },
  // The catalog is reachable again, so do not wait for the retry timer.
  trying: { ...stays('trying'), succeeded: 'full', failed: 'behind' },
  stopped: stays('stopped'),
}

export const next = (state: SyncState, event: SyncEvent): SyncState => table[state][event]

export const isWorking = (state: SyncState): boolean => state === 'full' || state === 'pushing' || state === 'trying'
