import { useEffect, useState } from 'preact/hooks'
import { read, ApiError } from '../api.js'
import type { Live } from '../live/live.js'

/**
 * Fetches a path, and again when `version` changes. Use it for details that have no index but accompany something that
 * does. The previous data stays until the new response arrives. An undefined path requests nothing.
 */
export function useData<Data>(path: string | undefined, version: unknown = ''): Live<Data> {
  const [answer, setAnswer] = useState<{ readonly path: string | undefined; readonly live: Live<Data> }>()
  useEffect(() => {
    if (path === undefined) return
    let isWanted = true
    const take = (live: Live<Data>): void => {
      if (isWanted) setAnswer({ path, live })
    }
    read<Data>(path).then(
      data => {
        take({ state: 'ready', data, index: '', hint: '' })
      },
      (error: unknown) => {
        const { status, message, hint } = error instanceof ApiError ? error : new ApiError(String(error), 0, '')
        take({ state: 'refused', status, message, hint })
      },
    )
    return () => {
      isWanted = false
    }
  }, [path, version])
  return answer !== undefined && answer.path === path ? answer.live : { state: 'loading' }
}
