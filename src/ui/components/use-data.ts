import { useEffect, useState } from 'preact/hooks'
import { read, ApiError } from '../api.js'
import type { Live } from '../live/live.js'
import { token } from '../session.js'

/**
 * Fetches a path, and again when `version` changes. Use it for details that have no index but accompany something that
 * does. The previous data stays until the new response arrives. An undefined path requests nothing.
 * @param refreshMs also fetches it this long after each response, while the page is visible
 */
export function useData<Data>(path: string | undefined, version: unknown = '', refreshMs?: number): Live<Data> {
  const [response, setResponse] = useState<{ readonly path: string | undefined; readonly live: Live<Data> }>()
  const [refreshes, setRefreshes] = useState(0)
  useEffect(() => {
    if (path === undefined) return
    let isCurrent = true
    let timer: number | undefined
    const refresh = (): void => {
      if (!document.hidden) setRefreshes(refreshes + 1)
    }
    const onResult = (live: Live<Data>): void => {
      if (!isCurrent) return
      setResponse({ path, live })
      if (refreshMs !== undefined) timer = setInterval(refresh, refreshMs)
    }
    read<Data>(path).then(
      data => {
        onResult({ state: 'ready', data, index: '', hint: '' })
      },
      (error: unknown) => {
        const { status, message, hint } = error instanceof ApiError ? error : new ApiError(String(error), 0, '')
        onResult({ state: 'refused', status, message, hint })
      },
    )
    return () => {
      isCurrent = false
      clearInterval(timer)
    }
  }, [path, version, refreshes, token.value])
  return response !== undefined && response.path === path ? response.live : { state: 'loading' }
}
