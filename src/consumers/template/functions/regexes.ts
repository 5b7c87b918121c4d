import { evictOldest } from '../../../lib/data/evict-oldest.js'
import { errorMessage } from '../../../lib/errors.js'
import { aString, fail, fixed, toBytes, toText, type Budget, type Functions } from '../../../lib/go-template/index.js'
import { compileRegex, type Regex } from '../../../lib/text/regex.js'
import { decoded } from './strings.js'

const cache = new Map<string, Regex>()
const maxCached = 256
/** One search is linear, but finding all matches can be quadratic, which steps cannot account for in advance. */
const maxReplaceMs = 1000

function compiled(budget: Budget, pattern: string, subject: string): Regex {
  let regex = cache.get(pattern)
  if (regex === undefined) {
    budget.spend(2000 + 200 * pattern.length)
    try {
      regex = compileRegex(toText(pattern))
    } catch (error) {
      // The rest of the message quotes the pattern.
      return fail(errorMessage(error).split(': ', 2).join(': '), 'use Go (RE2) syntax')
    }
    cache.set(pattern, regex)
    evictOldest(cache, maxCached)
  }
  budget.spend(10 + 3 * regex.cost(subject.length))
  return regex
}

function replaceAll(budget: Budget, regex: Regex, replacement: string, text: string): string {
  const started = performance.now()
  let result = ''
  let copied = 0
  for (const { start, end, group } of regex.matches(text)) {
    budget.spend(20 + replacement.length)
    if (performance.now() - started > maxReplaceMs) fail('the expression takes too long on this value')
    result +=
      text.slice(copied, start)
      + replacement.replace(/\$(?:\$|(\w+)|\{(\w+)\})/g, (_, bare?: string, braced?: string) => {
        const name = bare ?? braced
        const value = name === undefined ? '$' : group(name)
        budget.spendBytes(value.length)
        return value
      })
    copied = end
  }
  budget.spend(1000 * Math.floor(performance.now() - started))
  return result + text.slice(copied)
}

export const regexFunctions: Functions = {
  regexMatch: fixed([aString, aString], ({ budget }, pattern, text) =>
    compiled(budget, pattern, text).test(decoded(budget, text)),
  ),
  regexReplaceAll: fixed([aString, aString, aString], ({ budget }, pattern, replacement, text) =>
    toBytes(replaceAll(budget, compiled(budget, pattern, text), decoded(budget, replacement), decoded(budget, text))),
  ),
}
