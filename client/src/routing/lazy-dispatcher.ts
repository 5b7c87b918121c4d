import { EventEmitter } from 'node:events'
import type { Dispatcher } from 'undici'

/** The second part makes it fit the types of other versions of undici too, such as those of the global `fetch`. */
export type ServiceDispatcher = Dispatcher & Record<keyof Dispatcher, (...args: never[]) => never>

/** Returns a dispatcher that loads the real one at its first use, so that other programs never load undici. */
export function lazyDispatcher(load: () => Promise<Dispatcher>): ServiceDispatcher {
  let loading: Promise<Dispatcher> | undefined
  let loaded: Dispatcher | undefined
  const real = (): Promise<Dispatcher> => (loading ??= load().then(dispatcher => (loaded = dispatcher)))
  const delegate =
    (method: 'request' | 'stream' | 'upgrade') =>
    async (...args: readonly unknown[]): Promise<unknown> => {
      const dispatcher = await real()
      return Reflect.apply(dispatcher[method], dispatcher, args)
    }
  // The clients of a process share their connections, and idle ones close by themselves.
  const close = (): Promise<void> => Promise.resolve()
  return Object.assign(new EventEmitter(), {
    dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
      // A stream may fail before undici listens to it.
      if (options.body instanceof EventEmitter) options.body.on('error', () => undefined)
      if (loaded !== undefined) return loaded.dispatch(options, handler)
      real()
        .then(dispatcher => dispatcher.dispatch(options, handler))
        .catch((error: unknown) => {
          fail(handler, error)
        })
      return true
    },
    compose: (...interceptors: Dispatcher.DispatcherComposeInterceptor[]) =>
      lazyDispatcher(async () => (await real()).compose(interceptors.flat())),
    request: delegate('request'),
    stream: delegate('stream'),
    upgrade: delegate('upgrade'),
    close,
    destroy: close,
  }) as unknown as ServiceDispatcher
}

/** Ends a request that no connection has started. Like undici, it then has no controller to pass. */
export function fail(handler: Dispatcher.DispatchHandler, error: unknown): void {
  if (handler.onResponseError) handler.onResponseError(undefined as never, error as Error)
  // The global `fetch` of Node.js 20 to 24 has only this method.
  else handler.onError?.(error as Error)
}
