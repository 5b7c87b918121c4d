/** Returns a signal that aborts when either input does. Call `release` afterward to remove the listeners. */
export function eitherSignal(
  first: AbortSignal,
  second: AbortSignal,
): { readonly abortSignal: AbortSignal; readonly release: () => void } {
  const controller = new AbortController()
  const abort = (): void => {
    controller.abort()
  }
  if (first.aborted || second.aborted) abort()
  for (const signal of [first, second]) signal.addEventListener('abort', abort)
  return {
    abortSignal: controller.signal,
    release: () => {
      for (const signal of [first, second]) signal.removeEventListener('abort', abort)
    },
  }
}
