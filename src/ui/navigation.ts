// Moves through the browser's history: asks before an edit is lost, and restores the scroll position.
import { batch, signal } from '@preact/signals'
import { useLayoutEffect } from 'preact/hooks'

/** The time that the user spends on one history entry. */
interface Visit {
  /** Adjacent entries have consecutive positions, which are stored as their `history.state`. */
  readonly position: number
  /** Where the user left this entry before; undefined for a new entry. */
  readonly scrollY?: number | undefined
}

const storedPosition = (): number | undefined => (typeof history.state === 'number' ? history.state : undefined)

/** The URL fragment of the page that is shown. */
export const fragment = signal(location.hash)

/** Changes with each navigation, but not with a filter. */
export const visit = signal<Visit>({ position: storedPosition() ?? 0 })

const scrollByPosition = new Map<number, number>()
/** The question to ask before leaving, while that would lose an edit or interrupt an action. */
let leaveWarning: string | undefined

history.replaceState(visit.peek().position, '')
// The browser would restore the position before the page has its content.
history.scrollRestoration = 'manual'

addEventListener('popstate', () => {
  const from = visit.peek().position
  const known = storedPosition()
  // A link to the current URL replaces its entry.
  const to = known ?? (location.hash === fragment.peek() ? from : from + 1)
  if (known === undefined) history.replaceState(to, '')
  if (to === from) return
  if (leaveWarning !== undefined && !confirm(leaveWarning)) {
    history.go(from - to)
    return
  }
  scrollByPosition.set(from, scrollY)
  batch(() => {
    fragment.value = location.hash
    visit.value = { position: to, scrollY: known === undefined ? undefined : scrollByPosition.get(to) }
  })
})

addEventListener('beforeunload', event => {
  if (leaveWarning !== undefined) event.preventDefault()
})

/**
 * Makes a navigation or a reload ask for confirmation while there is a warning. Returns a function that leaves the page
 * without asking, unless the user has already left it.
 */
export function useLeaveWarning(warning: string | undefined): (link: string) => void {
  const ofPage = visit.value
  useLayoutEffect(() => {
    if (warning === undefined) return
    leaveWarning = warning
    return () => {
      leaveWarning = undefined
    }
  }, [warning])
  return link => {
    if (visit.peek() !== ofPage) return
    leaveWarning = undefined
    location.hash = link
  }
}

/** After each navigation, scrolls to the top, or to where the user left that entry. */
export function useScrollRestoration(): void {
  useLayoutEffect(() => {
    const top = visit.peek().scrollY ?? 0
    const done = new AbortController()
    const attempt = (): void => {
      scrollTo(0, top)
      if (Math.abs(scrollY - top) < 1) done.abort()
    }
    // The page may be too short until its data has loaded.
    const growth = new ResizeObserver(attempt)
    const stop = (): void => {
      done.abort()
    }
    done.signal.addEventListener('abort', () => {
      growth.disconnect()
    })
    for (const input of ['wheel', 'pointerdown', 'keydown']) addEventListener(input, stop, { signal: done.signal })
    growth.observe(document.body)
    attempt()
    return stop
  }, [visit.value])
}
