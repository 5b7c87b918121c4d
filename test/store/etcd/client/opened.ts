import type { Test } from 'tap'
import { MusterError } from '../../../../src/lib/errors.js'
import { openEtcdStore, revision } from '../../../../src/store/index.js'
import type { EtcdStoreEvent, EtcdStoreOptions, Store } from '../../../../src/store/index.js'
import type { TestEtcd } from '../../../support/etcd.js'
import { Follower, plain } from '../../model.js'
import { rmSync } from 'node:fs'

/** A store, and what it reported. */
export interface Opened {
  readonly store: Store
  readonly events: EtcdStoreEvent[]
}

/** Opens a store with the prefix `m/`, and closes it on teardown. */
export function opened(t: Test, endpoints: readonly string[], options: Partial<EtcdStoreOptions> = {}): Opened {
  const events: EtcdStoreEvent[] = []
  const store = openEtcdStore({
    connection: { endpoints },
    prefix: 'm/',
    report: event => {
      events.push(event)
    },
    ...options,
  })
  t.teardown(() => store.close())
  return { store, events }
}

/** Loads a store and watches it from that revision. */
export async function loadAndWatch(store: Store): Promise<Follower> {
  const follower = new Follower(await store.load())
  store.watch(revision(follower.revision), follower.on)
  return follower
}

/** Loads the current entries in a comparable form. */
export const loadEntries = async (store: Store): Promise<unknown[]> => plain((await store.load()).entries)

/** Also removes the leftover socket, which would make the restart fail. */
export async function killAndRestart(etcd: TestEtcd): Promise<TestEtcd> {
  await etcd.stop('SIGKILL')
  rmSync(etcd.socket.replace('unix://', ''), { force: true })
  return etcd.restart()
}

/** The code of an error that a store rejected with. */
export const codeOf = (reason: unknown): string => (reason instanceof MusterError ? reason.code : String(reason))
