import { signal } from '@preact/signals'
import { withQuery } from '../api.js'

/** Whether the selected datacenter has no leader, or this agent reaches none of its servers. */
export const isOutage = signal(false)

/** During an outage, only a stale read returns the last known data. */
export const readablePath = (path: string): string => (isOutage.value ? withQuery(path, { stale: 'true' }) : path)
