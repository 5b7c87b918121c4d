export { consulEntries, restoreNotes } from './consul-entries.js'
export { SkippedRecordList, formatSkipped } from './left-out.js'
export { endMirroring, mirrorConsul } from './mirror/mirror.js'
