import { parseHclItems } from '../../lib/hcl/parser.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import { ruleKeywords } from './keywords.js'

const known = ruleKeywords.map(({ word }) => word)

const maxReported = 5

/** Keywords of the features of Consul that muster lacks. */
const unsupported = /^(?:peering|(?:namespace|partition|identity)(?:_prefix)?)$/i

/** Describes the unknown keywords of a policy. One that Consul does not have either is misspelled. */
export function unknownKeywords(text: string): readonly { readonly message: string; readonly isMisspelled: boolean }[] {
  const lines = new LineMap(text)
  const unknown = parseHclItems(text, lines).filter(({ key }) => !known.includes(key.text.toLowerCase()))
  return unknown.slice(0, maxReported).map(({ key }) => {
    const near = nearest(key.text, known)
    const suggestion = near === undefined ? '' : `. ${didYouMean(near)}`
    return {
      message: `${lines.label(key.at)}: ${JSON.stringify(key.text)} is not a rule keyword and has no effect${suggestion}`,
      isMisspelled: !unsupported.test(key.text),
    }
  })
}

/** The API only warns about unknown keywords, because Consul ignores them. */
export const unknownKeywordWarnings = (text: string): readonly string[] =>
  unknownKeywords(text).map(({ message }) => message)
