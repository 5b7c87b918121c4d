import { computed, signal } from '@preact/signals'
import { texts } from '../texts.js'

const now = signal(Date.now())
setInterval(() => {
  if (!document.hidden) now.value = Date.now()
}, 1000)

const { units } = texts

/** Formats milliseconds in at most two units: `3 min`, `2 h 5 min`, `4 d 1 h`. */
export function spanText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000))
  if (seconds < 60) return `${seconds} ${units.second}`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes} ${units.minute}`
  const hours = Math.floor(minutes / 60)
  if (hours < 24) return `${hours} ${units.hour}${minutes % 60 === 0 ? '' : ` ${minutes % 60} ${units.minute}`}`
  const days = Math.floor(hours / 24)
  return `${days} ${units.day}${hours % 24 === 0 || days > 6 ? '' : ` ${hours % 24} ${units.hour}`}`
}

/** Shows a relative time, with the exact time on hover. `at` is an API timestamp. */
export function Ago({ at, plain = false }: { readonly at: string; readonly plain?: boolean }) {
  const time = new Date(at)
  const text = computed(() => spanText(now.value - time.getTime()))
  return (
    <time dateTime={at} title={time.toLocaleString()}>
      {plain ? text : texts.ago(text.value)}
    </time>
  )
}

/** The age of a state at the end of a row, if it is known. */
export function StateAge({ since }: { readonly since: string | undefined }) {
  if (since === undefined) return null
  return (
    <span class="since">
      <Ago at={since} />
    </span>
  )
}

/** Formats the time of day, adding the date if it is not today. */
export function clockText(at: number): string {
  const time = new Date(at)
  const isToday = time.toDateString() === new Date().toDateString()
  return isToday ? time.toLocaleTimeString() : time.toLocaleString()
}

/** Formats a time in the browser's zone, as `2026-01-31T03:12:04`. */
export const localTimestamp = (time: Date): string =>
  new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
