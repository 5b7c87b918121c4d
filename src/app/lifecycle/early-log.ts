import type { Logger, LogLevel } from '../../lib/telemetry/index.js'

type Line = readonly [
  component: string,
  level: LogLevel,
  message: string,
  fields: Readonly<Record<string, unknown>> | undefined,
]

/** Buffers log lines until the log destination is configured, then flushes them and passes later lines through. */
export class EarlyLog {
  readonly #lines: Line[] = []
  #target: Logger | undefined

  child(component: string): Logger {
    const write =
      (level: LogLevel) =>
      (message: string, fields?: Readonly<Record<string, unknown>>): void => {
        if (this.#target === undefined) this.#lines.push([component, level, message, fields])
        else this.#target.child(component)[level](message, fields)
      }
    const takesDebug = (): boolean => this.#target?.isDebugEnabled ?? true
    return {
      get isDebugEnabled() {
        return takesDebug()
      },
      trace: write('trace'),
      debug: write('debug'),
      info: write('info'),
      warn: write('warn'),
      error: write('error'),
      child: inner => this.child(inner),
    }
  }

  flushTo(target: Logger): void {
    this.#target = target
    for (const [component, level, message, fields] of this.#lines) target.child(component)[level](message, fields)
    this.#lines.length = 0
  }
}
