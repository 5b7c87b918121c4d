// The spellings of a secret after muster, or a server that echoes it, has quoted or encoded it.
import { escape, unescape } from 'node:querystring'
import { printable } from './printable.js'

const shortestLine = 8
/** Shorter pieces of base64 occur by chance. */
const shortestBase64 = 6

const inJson = (text: string): string => JSON.stringify(text).slice(1, -1)

export function textForms(secret: string): readonly string[] {
  // Unlike encodeURI, these accept any string.
  const url = new URL('http://host/')
  url.pathname = url.search = `/${secret}`
  url.password = secret
  const forms = [
    // A diff puts a mark before each line.
    ...secret.split(/\r?\n/).filter(line => line.length >= shortestLine),
    ...[secret, secret.toLowerCase(), printable(secret), inJson(secret), inJson(inJson(secret))],
    // The JSON of Go, and so of templates.
    inJson(secret).replace(/[<>&]/g, char => `\\u00${char.charCodeAt(0).toString(16)}`),
    ...[url.pathname.slice(1), url.search.slice(2), url.password, escape(secret.toWellFormed()), unescape(secret)],
    new URLSearchParams({ '': secret }).toString().slice(1),
    // Node reads HTTP headers as Latin-1.
    Buffer.from(secret).toString('latin1'),
  ]
  return forms.filter(form => form !== '')
}

/** The characters that depend on the secret alone, at each offset in a longer value such as `user:password`. */
export const base64Forms = (secret: string): readonly string[] =>
  [...new Set([secret, unescape(secret)])]
    .flatMap(text => [0, 1, 2].map(offset => ({ offset, bytes: Buffer.from(' '.repeat(offset) + text) })))
    .map(({ offset, bytes }) => bytes.toString('base64').slice(Math.ceil((offset * 4) / 3), (bytes.length * 4) / 3))
    .filter(form => form.length >= shortestBase64)
