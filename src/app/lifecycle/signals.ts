/** Handlers for process signals. */
export interface SignalActions {
  /** SIGHUP */
  reload(): void
  /** The first SIGINT or SIGTERM. */
  stop(signal: 'SIGINT' | 'SIGTERM'): void
  /** A second SIGINT or SIGTERM during shutdown: stop waiting. */
  abort(): void
}

/** Handles process signals until `close` is called. */
export function listenToSignals(actions: SignalActions): { close(): void } {
  let stopping = false
  const onStop = (signal: NodeJS.Signals): void => {
    if (stopping) {
      actions.abort()
      return
    }
    stopping = true
    actions.stop(signal === 'SIGINT' ? 'SIGINT' : 'SIGTERM')
  }
  const onReload = (): void => {
    actions.reload()
  }
  const ignore = (): void => undefined
  process.on('SIGINT', onStop)
  process.on('SIGTERM', onStop)
  process.on('SIGHUP', onReload)
  process.on('SIGPIPE', ignore)
  // Without a listener Node would open its debugger port for all users of the machine.
  process.on('SIGUSR1', ignore)
  return {
    close: () => {
      process.off('SIGINT', onStop)
      process.off('SIGTERM', onStop)
      process.off('SIGHUP', onReload)
      process.off('SIGPIPE', ignore)
      process.off('SIGUSR1', ignore)
    },
  }
}
