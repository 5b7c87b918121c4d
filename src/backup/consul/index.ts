export { consulEntries, restoreNotes } from './consul-entries.js'
export { SkippedRecordList, formatSkipped } from './skipped-records.js'
export { endMirroring, mirrorConsul } from './mirror/mirror.js'
