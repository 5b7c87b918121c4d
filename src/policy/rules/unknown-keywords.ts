import { parseHclItems } from '../../lib/hcl/parser.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import { ruleKeywords } from './keywords.js'

const known = ruleKeywords.map(({ word }) => word)

const maxReported = 5

/**
 * Returns warnings for unknown rule keywords, since a misspelled rule silently has no effect. They are not errors
 * because Consul ignores them and Consul Enterprise has additional keywords.
 */
export function unknownKeywordWarnings(text: string): readonly string[] {
  const lines = new LineMap(text)
  const unknown = parseHclItems(text, lines).filter(({ key }) => !known.includes(key.text.toLowerCase()))
  return unknown.slice(0, maxReported).map(({ key }) => {
    const near = nearest(key.text, known)
    const suggestion = near === undefined ? '' : `. ${didYouMean(near)}`
    return `${lines.label(key.at)}: ${JSON.stringify(key.text)} is not a rule keyword and has no effect${suggestion}`
  })
}
