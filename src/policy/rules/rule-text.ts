import type { Rule } from './types.js'

export function ruleText(rule: Rule): string {
  if (rule.match === 'whole') return `${rule.resource} = "${rule.level}"`
  const word = rule.match === 'prefix' ? `${rule.resource}_prefix` : rule.resource
  const intentions = rule.intentions === undefined ? '' : ` intentions = "${rule.intentions}"`
  return `${word} ${quoted(rule.name)} { policy = "${rule.level}"${intentions} }`
}

/** Quotes an HCL string. Escapes `${`, which would start an interpolation that runs past the closing quote. */
const quoted = (name: string): string => JSON.stringify(name).replaceAll('${', '\\u0024{')
