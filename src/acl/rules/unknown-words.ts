import { parseHclItems } from '../../common/hcl/parser.js'
import { nearest } from '../../common/nearest.js'
import { LineMap } from '../../common/syntax/line-map.js'
import { ruleWords } from './words.js'

const known = ruleWords.map(({ word }) => word)

/** Most words that are told one by one. */
const maxTold = 5

/**
 * What is wrong with rules that can be read: words that no rule begins with. They have no effect, so that a misspelled
 * rule grants and denies nothing. No fault, since Consul passes them over and its paid edition has more of them.
 */
export function unknownRuleWords(text: string): readonly string[] {
  const lines = new LineMap(text)
  const unknown = parseHclItems(text, lines).filter(({ key }) => !known.includes(key.text.toLowerCase()))
  return unknown.slice(0, maxTold).map(({ key }) => {
    const near = nearest(key.text, known)
    const meant = near === undefined ? '' : `; did you mean ${JSON.stringify(near)}?`
    return `${lines.label(key.at)}: ${JSON.stringify(key.text)} is not a rule keyword and has no effect${meant}`
  })
}
