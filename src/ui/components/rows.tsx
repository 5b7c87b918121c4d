import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'

/** Extra rows rendered outside the viewport, so scrolling and keyboard navigation never reach a gap. */
const overscan = 12

/** Matches when rows wrap to two lines. */
const narrow = matchMedia('(max-width: 700px)')

interface RowsProps<Item> {
  readonly items: readonly Item[]
  readonly label: string
  readonly idOf: (item: Item) => string
  /** Row height in pixels for wide and narrow windows. Must match the style sheets. */
  readonly heights?: readonly [number, number]
  readonly children: (item: Item) => ComponentChildren
}

/** A virtualized list that scrolls with the page. */
export function Rows<Item>({ items, label, idOf, heights = [44, 64], children }: RowsProps<Item>) {
  const list = useRef<HTMLUListElement>(null)
  const [isNarrow, setNarrow] = useState(narrow.matches)
  const height = heights[isNarrow ? 1 : 0]
  const [first, last] = useVisible(list, items.length, height)
  useEffect(() => {
    const update = (): void => {
      setNarrow(narrow.matches)
    }
    narrow.addEventListener('change', update)
    return () => {
      narrow.removeEventListener('change', update)
    }
  }, [])
  return (
    <ul class="rows" ref={list} aria-label={label} style={{ height: `${items.length * height}px` }}>
      {items.slice(first, last).map((item, at) => (
        <li
          key={idOf(item)}
          aria-setsize={items.length}
          aria-posinset={first + at + 1}
          style={{ top: `${(first + at) * height}px`, height: `${height}px` }}
        >
          {children(item)}
        </li>
      ))}
    </ul>
  )
}

/** Returns the half-open range of rows to render, updated at most once per frame. */
function useVisible(
  list: { readonly current: HTMLElement | null },
  count: number,
  height: number,
): readonly [number, number] {
  const [range, setRange] = useState<readonly [number, number]>([0, Math.min(count, 40)])
  useLayoutEffect(() => {
    let frame = 0
    const update = (): void => {
      frame = 0
      const top = list.current?.getBoundingClientRect().top ?? 0
      const first = Math.max(0, Math.floor(-top / height) - overscan)
      const last = Math.min(count, Math.ceil((innerHeight - top) / height) + overscan)
      setRange(before => (before[0] === first && before[1] === last ? before : [first, Math.max(first, last)]))
    }
    const scheduleUpdate = (): void => {
      if (frame === 0) frame = requestAnimationFrame(update)
    }
    update()
    addEventListener('scroll', scheduleUpdate, { passive: true })
    addEventListener('resize', scheduleUpdate)
    return () => {
      removeEventListener('scroll', scheduleUpdate)
      removeEventListener('resize', scheduleUpdate)
      cancelAnimationFrame(frame)
    }
  }, [count, height])
  return range
}
