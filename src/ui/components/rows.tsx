import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'

/** Rows are rendered this far outside the viewport, so scrolling and keyboard navigation never reach a gap. */
const overscanPx = 600

/** Up to this width, rows have their narrow layout. The following sizes must match the style sheets too. */
const maxNarrowPx = 700
const linePx = 20
/** A wrapped name is set in the monospace font, so that its length determines its lines. */
const characterPx = 8
const maxLines = 8

interface RowsProps<Item> {
  readonly items: readonly Item[]
  readonly label: string
  readonly idOf: (item: Item) => string
  /** Row height in pixels for wide and narrow windows, with a name of one line. */
  readonly heights?: readonly [number, number]
  /** The text of the row's `.wraps` element, which gets more lines in a narrow window instead of being cut. */
  readonly nameOf: (item: Item) => string
  /** The pixels of a narrow window that are not available to the name. */
  readonly besideNamePx: number
  readonly children: (item: Item) => ComponentChildren
}

/** A virtualized list that scrolls with the page. */
export function Rows<Item>({
  items,
  label,
  idOf,
  heights = [44, 64],
  nameOf,
  besideNamePx,
  children,
}: RowsProps<Item>) {
  const list = useRef<HTMLUListElement>(null)
  const { top, bottom, width } = useViewport(list)
  const isNarrow = innerWidth <= maxNarrowPx
  const { rows, total } = useMemo(() => {
    const perLine = Math.max(1, Math.floor((width - besideNamePx) / characterPx))
    const linesOf = (item: Item): number => Math.min(maxLines, Math.ceil(nameOf(item).length / perLine) || 1)
    let total = 0
    const rows = items.map((item, at) => {
      const height = isNarrow ? heights[1] + (linesOf(item) - 1) * linePx : heights[0]
      total += height
      return { item, at, top: total - height, height }
    })
    return { rows, total }
  }, [items, width, isNarrow])
  return (
    <ul class="rows" ref={list} aria-label={label} style={{ height: `${total}px` }}>
      {rows
        .filter(row => row.top > top - overscanPx && row.top < bottom + overscanPx)
        .map(row => (
          <li
            key={idOf(row.item)}
            aria-setsize={items.length}
            aria-posinset={row.at + 1}
            style={{ top: `${row.top}px`, height: `${row.height}px` }}
          >
            {children(row.item)}
          </li>
        ))}
    </ul>
  )
}

/** In pixels. `top` and `bottom` are relative to the list. */
interface Viewport {
  readonly top: number
  readonly bottom: number
  readonly width: number
}

function useViewport(list: { readonly current: HTMLElement | null }): Viewport {
  const measure = (): Viewport => {
    // Rounding avoids a render for each pixel that is scrolled.
    const top = Math.round(-(list.current?.getBoundingClientRect().top ?? 0) / 100) * 100
    return { top, bottom: top + innerHeight, width: document.documentElement.clientWidth }
  }
  const [viewport, setViewport] = useState(measure)
  // Runs after each render, because the content above the list can move it.
  useLayoutEffect(() => {
    const update = (): void => {
      const now = measure()
      if (now.top !== viewport.top || now.bottom !== viewport.bottom || now.width !== viewport.width) setViewport(now)
    }
    update()
    addEventListener('scroll', update, { passive: true })
    addEventListener('resize', update)
    return () => {
      removeEventListener('scroll', update)
      removeEventListener('resize', update)
    }
  })
  return viewport
}
