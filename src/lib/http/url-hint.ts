import { readHttpUrl } from './http-url.js'

/** A word without a dot or a port is left out: `health` may be a path, and `8080` a port. */
const startsWithHost = /^(?!https?:)(?:[\w.-]*:\d+|\[[^\]]+\](?::\d+)?|localhost|[\w-]+(?:\.[\w-]+)+)(?:[/?]|$)/

/** Returns the hint for a text that is not an http or https URL. */
export function urlHint(text: string): string {
  const url = text.length > 200 || /[\s$]/.test(text) ? undefined : completed(text)
  return url !== undefined && readHttpUrl(url) !== undefined
    ? `write ${JSON.stringify(url)}`
    : 'write a whole URL: http:// or https://, the host, its port and the path'
}

function completed(text: string): string | undefined {
  const rest = text.replace(/^\/\//, '')
  if (!startsWithHost.test(rest) || /^[\w-]+\.(?:aspx?|html?|json|jsp|php|txt)\b/.test(rest)) return undefined
  return `${/^[^/]*:8?443(?:[/?]|$)/.test(rest) ? 'https' : 'http'}://${rest}`
}
