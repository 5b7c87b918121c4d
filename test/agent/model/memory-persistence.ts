import { noPersistence, type Persistence } from '../../../src/agent/index.js'
import {
  parsePersistedCheck,
  parsePersistedService,
  parsePersistedStatus,
} from '../../../src/agent/persistence/persisted-format.js'

/** Persistence that writes JSON to a map, which stands for the data directory. */
export function memoryPersistence(stored: Map<string, string>): Persistence {
  const set = (kind: string, id: string, value?: unknown): Promise<void> => {
    if (value === undefined) stored.delete(`${kind} ${id}`)
    else stored.set(`${kind} ${id}`, JSON.stringify(value))
    return Promise.resolve()
  }
  const read = <Entry>(kind: string, parse: (value: unknown) => Entry | undefined): Map<string, Entry> =>
    new Map(
      [...stored].flatMap(([key, json]) => {
        const entry = key.startsWith(`${kind} `) ? parse(JSON.parse(json)) : undefined
        return entry === undefined ? [] : [[key.slice(kind.length + 1), entry] as const]
      }),
    )
  return {
    ...noPersistence(),
    lastGood: {
      all: () => [...read('file', String)].map(([path, text]) => ({ path, text })),
      set: (path, text) => void set('file', path, text),
    },
    restore: () => ({
      services: [...read('service', parsePersistedService).values()],
      checks: [...read('check', parsePersistedCheck).values()],
      statuses: read('status', parsePersistedStatus),
    }),
    putService: Service => set('service', Service.id, { Source: 'remote', Service }),
    deleteService: id => set('service', id),
    putCheck: (Check, owner?: object) => set('check', Check.id, { Source: 'remote', Check, ...owner }),
    putMarker: (id, ServiceID, Reason, Since, owner) =>
      set('check', id, { Source: 'maintenance', ServiceID, Reason, Since, ...owner }),
    deleteCheck: id => set('check', id),
    setStatus: (id, status) => void set('status', id, status),
  }
}
