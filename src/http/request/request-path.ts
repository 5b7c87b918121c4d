import { isAllowedInPath } from '../../lib/text/printable.js'
import { detached } from '../../lib/text/detached.js'

/** The result of parsing a request target, before routing. */
export type RequestPath =
  | { readonly kind: 'ok'; readonly raw: string; readonly decoded: string; readonly search: string }
  | { readonly kind: 'moved'; readonly to: string }
  | { readonly kind: 'bad'; readonly reason: string }

export const unprintablePath = 'the path holds unprintable characters'

const dirty = /\/\/|(?:^|\/)\.{1,2}(?:\/|$)/
/** Fast path: a path that does not match is printable ASCII and needs no decoding or cleaning. */
const unusual = /[^ -$&-~]|\/[/.]/

/**
 * Splits a request target into path and query string. A path with empty, `.` or `..` segments redirects to its clean
 * form. A path is bad if it is not UTF-8 after percent-decoding or contains unprintable characters.
 * @param allowsUnprintable whether the route of a raw path is exempt from the last rule
 */
export function readRequestPath(target: string, allowsUnprintable?: (raw: string) => boolean): RequestPath {
  const relative = target.startsWith('/') ? target : withoutOrigin(target)
  if (relative === undefined) return { kind: 'bad', reason: 'the request target is neither a path nor a URL' }
  const mark = relative.indexOf('?')
  const raw = detached(mark < 0 ? relative : relative.slice(0, mark), target)
  const search = mark < 0 ? '' : detached(relative.slice(mark + 1), target)
  if (!unusual.test(raw)) return { kind: 'ok', raw, decoded: raw, search }
  const decoded = decode(raw)
  if (decoded === undefined) return { kind: 'bad', reason: 'the path is not valid percent-encoded UTF-8' }
  if (!isAllowedInPath(decoded) && allowsUnprintable?.(raw) !== true) return { kind: 'bad', reason: unprintablePath }
  if (dirty.test(raw)) return { kind: 'moved', to: clean(raw) + (mark < 0 ? '' : `?${search}`) }
  return { kind: 'ok', raw, decoded, search }
}

/** Returns the path and query string of `http://host/path`, the form that clients send through a proxy. */
function withoutOrigin(target: string): string | undefined {
  const match = /^https?:\/\/[^/?#]*(.*)$/i.exec(target)
  if (match === null) return undefined
  const rest = match[1] ?? ''
  return rest.startsWith('/') ? rest : `/${rest}`
}

function decode(raw: string): string | undefined {
  try {
    return decodeURIComponent(raw)
  } catch {
    return undefined
  }
}

function clean(raw: string): string {
  const segments: string[] = []
  for (const element of raw.split('/')) {
    if (element === '..') segments.pop()
    else if (element !== '' && element !== '.') segments.push(element)
  }
  const trailing = segments.length > 0 && /\/\.{0,2}$/.test(raw) ? '/' : ''
  return `/${segments.join('/')}${trailing}`
}
