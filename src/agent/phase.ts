import type { Readiness } from './api.js'

export type Phase = 'starting' | 'syncing' | 'ready' | 'leaving' | 'closed'

export function readinessIn(phase: Phase): Readiness {
  switch (phase) {
    case 'ready':
      return { ready: true }
    case 'starting':
      return { ready: false, reason: 'the agent is starting' }
    case 'syncing':
      return { ready: false, reason: 'the local state has not been synced to the catalog yet', restored: true }
    case 'leaving':
      return { ready: false, reason: 'the agent is leaving', ending: true }
    case 'closed':
      return { ready: false, reason: 'the agent has stopped', ending: true }
  }
}
