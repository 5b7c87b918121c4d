import PQueue from 'p-queue'
import { useEffect, useState } from 'preact/hooks'
import { apiErrorOf, read } from '../api.js'
import type { Live } from '../live/live.js'
import { readablePath } from '../live/outage.js'
import { token } from '../session.js'

/** A browser opens six connections to a host. Slow reads must leave one for the stream and one for an action. */
const reads = new PQueue({ concurrency: 4 })

/** How often to read what only the agent of a node knows, since the catalog does not change with it. */
export const agentRefreshMs = 3000

/** The delay before a read is repeated that failed because of the network or the servers. */
const retryMs = 5000

/**
 * Fetches a path, and again when `version` changes. Use it for details that have no index but accompany something that
 * does, and for anything that a page requests once per row. The previous data stays until the new response arrives. An
 * undefined path requests nothing.
 * @param refreshMs also fetches it this long after each response, while the page is visible
 */
export function useData<Data>(path: string | undefined, version: unknown = '', refreshMs?: number): Live<Data> {
  const [response, setResponse] = useState<{ readonly path: string | undefined; readonly live: Live<Data> }>()
  const [refreshes, setRefreshes] = useState(0)
  const target = path === undefined ? undefined : readablePath(path)
  useEffect(() => {
    if (target === undefined) return
    const outdated = new AbortController()
    const { signal } = outdated
    let timer: number | undefined
    const refresh = (): void => {
      if (!document.hidden) setRefreshes(refreshes + 1)
    }
    const onResult = (live: Live<Data>, delayMs: number | undefined): void => {
      if (signal.aborted) return
      setResponse({ path, live })
      if (delayMs !== undefined) timer = setInterval(refresh, delayMs)
    }
    reads
      .add(() => read<Data>(target, signal), { signal })
      .then(
        data => {
          onResult({ state: 'ready', data, hint: '' }, refreshMs)
        },
        (error: unknown) => {
          const { status, message, hint } = apiErrorOf(error)
          onResult({ state: 'refused', status, message, hint }, status === 0 || status >= 500 ? retryMs : refreshMs)
        },
      )
    return () => {
      outdated.abort()
      clearInterval(timer)
    }
  }, [target, version, refreshes, token.value])
  return response !== undefined && response.path === path ? response.live : { state: 'loading' }
}
