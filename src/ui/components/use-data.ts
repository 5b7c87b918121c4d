import { useEffect, useState } from 'preact/hooks'
import { read, ApiError } from '../api.js'
import type { Live } from '../live/live.js'

/**
 * Fetches a path, and again when `version` changes. Use it for details that have no index but accompany something that
 * does. The previous data stays until the new response arrives. An undefined path requests nothing.
 */
export function useData<Data>(path: string | undefined, version: unknown = ''): Live<Data> {
  const [response, setResponse] = useState<{ readonly path: string | undefined; readonly live: Live<Data> }>()
  useEffect(() => {
    if (path === undefined) return
    let isCurrent = true
    const onResult = (live: Live<Data>): void => {
      if (isCurrent) setResponse({ path, live })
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
    }
  }, [path, version])
  return response !== undefined && response.path === path ? response.live : { state: 'loading' }
}
