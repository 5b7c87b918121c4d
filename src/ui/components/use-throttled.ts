import { useEffect, useRef, useState } from 'preact/hooks'

const intervalMs = 3000

/** Follows a value, but changes at most every three seconds. Use it as the version of an expensive read. */
export function useThrottled<Value>(value: Value): Value {
  const [throttled, setThrottled] = useState(value)
  const changedAt = useRef(-Infinity)
  useEffect(() => {
    if (value === throttled) return
    const follow = (): void => {
      changedAt.current = performance.now()
      setThrottled(value)
    }
    const timer = setTimeout(follow, Math.max(0, changedAt.current + intervalMs - performance.now()))
    return () => {
      clearTimeout(timer)
    }
  }, [value, throttled])
  return throttled
}
