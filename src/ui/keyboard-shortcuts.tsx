import { useEffect, useState } from 'preact/hooks'
import { goTo } from './route.js'
import { Dialog } from './components/dialog.js'
import { visit } from './navigation.js'
import { texts } from './texts.js'

/** Pages reachable with `g` followed by a letter. */
const shortcutPages: Readonly<Record<string, string>> = { o: '', s: 'services', n: 'nodes', k: 'kv', f: 'files' }

/** Handles keyboard shortcuts and shows their help dialog. */
export function KeyboardShortcuts() {
  const [isOpen, setOpen] = useState(false)
  useEffect(() => {
    setOpen(false)
  }, [visit.value])
  useEffect(() => {
    let previousKey = ''
    const onKeyDown = (event: KeyboardEvent): void => {
      const { key } = event
      const isTyping = event.target instanceof HTMLElement && event.target.matches('input, textarea, select')
      if (key === 'Escape' && isTyping) {
        // The browser would empty a search box without reporting that as input.
        if (event.target.matches('.search')) event.preventDefault()
        event.target.blur()
      }
      if (isTyping || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]') !== null)
        return
      const page = previousKey === 'g' ? shortcutPages[key] : undefined
      previousKey = key
      if (page !== undefined) goTo(page === '' ? [] : [page])
      else if (key === '/') document.querySelector<HTMLElement>('main .search')?.focus()
      else if (key === '?') setOpen(true)
      else if (key === 'j' || key === 'ArrowDown') step(1, key, event)
      else if (key === 'k' || key === 'ArrowUp') step(-1, key, event)
      else return
      if (key === '/') event.preventDefault()
    }
    addEventListener('keydown', onKeyDown)
    return () => {
      removeEventListener('keydown', onKeyDown)
    }
  }, [])
  if (!isOpen) return null
  return (
    <Dialog
      title={texts.keys.title}
      onClose={() => {
        setOpen(false)
      }}
    >
      <dl class="facts">
        {texts.keys.list.map(([key, meaning]) => [
          <dt key={key}>
            <kbd>{key}</kbd>
          </dt>,
          <dd key={meaning}>{meaning}</dd>,
        ])}
      </dl>
      <form method="dialog" class="buttons">
        <button>{texts.close}</button>
      </form>
    </Dialog>
  )
}

/** Moves the focus between list rows. Arrow keys do so only when a row has focus; otherwise they scroll. */
function step(by: 1 | -1, key: string, event: KeyboardEvent): void {
  const rows = [...document.querySelectorAll<HTMLElement>('main [data-row]')]
  const at = rows.findIndex(row => row === document.activeElement)
  if (at < 0 && key.startsWith('Arrow')) return
  const next = at < 0 ? rows.find(row => row.getBoundingClientRect().top >= 0) : rows[at + by]
  if (next === undefined) return
  next.focus()
  next.scrollIntoView({ block: 'nearest' })
  event.preventDefault()
}
