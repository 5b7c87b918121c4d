import type { LogHub, LogLevel, LogLine } from '../../../src/lib/telemetry/index.js'
import { RecordingLog } from '../../support/recording-log.js'

/** A log hub whose lines a test writes itself with {@link TestLogHub.emit}. */
export class TestLogHub implements LogHub {
  readonly root: RecordingLog
  readonly subscribers = new Set<{ readonly level: LogLevel; readonly on: (line: LogLine) => void }>()

  constructor(takesDebug = false) {
    this.root = new RecordingLog([], '', takesDebug)
  }

  setLevel(): void {
    this.root.debug('level set')
  }

  subscribe(level: LogLevel, on: (line: LogLine) => void) {
    const entry = { level, on }
    this.subscribers.add(entry)
    return {
      close: () => {
        this.subscribers.delete(entry)
      },
    }
  }

  emit(level: LogLevel, text: string): void {
    for (const { on } of this.subscribers) on({ level, text, json: JSON.stringify({ text }) })
  }

  pruneFiles(): void {
    // There are no files.
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}
