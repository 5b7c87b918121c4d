/**
 * State of the anti-entropy sync. `full` compares everything and `pushing` sends local changes. After a failure the
 * state is `behind` until a full sync succeeds. Changes are still attempted meanwhile (`trying`), since a client may be
 * waiting for them.
 */
export type AntiEntropyState = 'idle' | 'full' | 'pushing' | 'behind' | 'trying' | 'stopped'

/** If `full-due` or `changes-due` occurs during a sync, the caller fires it again afterward. */
export type SyncEvent = 'full-due' | 'changes-due' | 'succeeded' | 'failed' | 'stop'

const defaultTransitions = (state: AntiEntropyState): Readonly<Record<SyncEvent, AntiEntropyState>> => ({
  'full-due': state,
  'changes-due': state,
  'succeeded': state,
  'failed': state,
  'stop': 'stopped',
})

const table: Readonly<Record<AntiEntropyState, Readonly<Record<SyncEvent, AntiEntropyState>>>> = {
  idle: { ...defaultTransitions('idle'), 'full-due': 'full', 'changes-due': 'pushing' },
  full: { ...defaultTransitions('full'), succeeded: 'idle', failed: 'behind' },
  pushing: { ...defaultTransitions('pushing'), succeeded: 'idle', failed: 'behind' },
  behind: { ...defaultTransitions('behind'), 'full-due': 'full', 'changes-due': 'trying' },
  // The catalog is reachable again, so do not wait for the retry timer.
  trying: { ...defaultTransitions('trying'), succeeded: 'full', failed: 'behind' },
  stopped: defaultTransitions('stopped'),
}

export const next = (state: AntiEntropyState, event: SyncEvent): AntiEntropyState => table[state][event]

export const isWorking = (state: AntiEntropyState): boolean =>
  state === 'full' || state === 'pushing' || state === 'trying'
