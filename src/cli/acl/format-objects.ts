import type {
  TokenJson,
  PolicyJson,
  RoleJson,
  AuthMethodJson,
  BindingRuleJson,
  PolicyTemplateJson,
} from '../../model/api/acl.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
import type { Io } from '../output/io.js'
import {
  indented,
  lines,
  linkLines,
  metaPairs,
  printObjects,
  formatGoTime,
  variableName,
  type Pair,
} from './format-fields.js'

/*
 * Formats ACL objects as lines of text. The `xxxEntry` functions format list entries.
 */

/** Formats a token, including its secret. */
export const tokenLines = (token: TokenJson, withMeta: boolean): readonly string[] => [
  ...lines(18, [
    ['AccessorID', token.AccessorID],
    ['SecretID', token.SecretID],
    ['Description', token.Description],
    ['Local', String(token.Local)],
    ['Bound Node', token.BoundNode],
    ['Bound Datacenter', token.BoundDatacenter],
    ['Auth Method', token.AuthMethod],
    ['Create Time', formatGoTime(token.CreateTime)],
    ['Expiration Time', token.ExpirationTime && formatGoTime(token.ExpirationTime)],
    ['Legacy', token.Legacy?.toString()],
    ...metaPairs(token, withMeta),
  ]),
  ...linkLines(token),
  ...(token.Rules === undefined || token.Rules === '' ? [] : ['Rules:', token.Rules]),
]

export const tokenEntry = (token: TokenJson, withMeta: boolean): readonly string[] =>
  tokenLines({ ...token, Legacy: token.Legacy ?? false }, withMeta)

const policyPairs = (policy: PolicyJson, withMeta: boolean): readonly Pair[] => [
  ['Description', policy.Description],
  ['Datacenters', (policy.Datacenters ?? []).join(', ')],
  ...metaPairs(policy, withMeta),
]

const policyLines = (policy: PolicyJson, withMeta: boolean): readonly string[] => [
  ...lines(14, [['ID', policy.ID], ['Name', policy.Name], ...policyPairs(policy, withMeta)]),
  'Rules:',
  policy.Rules,
]

/**
 * Prints a policy. In JSON, `Datacenters` is null for a policy that applies to all datacenters; the API omits the
 * field.
 */
export const printPolicy = (io: Io, flags: ParsedFlags, policy: PolicyJson): void => {
  printObjects(io, flags, { ...policy, Datacenters: policy.Datacenters ?? null }, policyLines)
}

export const policyEntry = (policy: PolicyJson, withMeta: boolean): readonly string[] => [
  `${policy.Name}:`,
  ...lines(14, [['ID', policy.ID], ...policyPairs(policy, withMeta)]).map(indented),
]

export const roleLines = (role: RoleJson, withMeta: boolean): readonly string[] => [
  ...lines(14, [['ID', role.ID], ['Name', role.Name], ['Description', role.Description], ...metaPairs(role, withMeta)]),
  ...linkLines(role),
]

export const roleEntry = (role: RoleJson, withMeta: boolean): readonly string[] => [
  `${role.Name}:`,
  ...[
    ...lines(14, [['ID', role.ID], ['Description', role.Description], ...metaPairs(role, withMeta)]),
    ...linkLines(role),
  ].map(indented),
]

const unlessEmpty = (text = ''): string | undefined => text || undefined

export const authMethodLines = (method: AuthMethodJson, withMeta: boolean): readonly string[] => [
  ...lines(15, [
    ['Name', method.Name],
    ['Type', method.Type],
    ['DisplayName', unlessEmpty(method.DisplayName)],
    ['Description', method.Description ?? ''],
    ['MaxTokenTTL', unlessEmpty(method.MaxTokenTTL)],
    ['TokenLocality', unlessEmpty(method.TokenLocality)],
    ...metaPairs(method, withMeta),
  ]),
  'Config:',
  JSON.stringify(method.Config ?? {}, null, 2),
]

export const authMethodEntry = (method: AuthMethodJson, withMeta: boolean): readonly string[] => [
  `${method.Name}:`,
  ...lines(15, [
    ['Type', method.Type],
    ['DisplayName', unlessEmpty(method.DisplayName)],
    ['Description', method.Description ?? ''],
    ...metaPairs(method, withMeta),
  ]).map(indented),
]

const rulePairs = (rule: BindingRuleJson, withMeta: boolean): readonly Pair[] => [
  ['AuthMethod', rule.AuthMethod],
  ['Description', rule.Description],
  ['BindType', rule.BindType],
  ['BindName', rule.BindName],
  ['BindVars', rule.BindVars && `Name=${variableName(rule.BindVars) ?? ''}`],
  ['Selector', rule.Selector],
  ...metaPairs(rule, withMeta),
]

export const bindingRuleLines = (rule: BindingRuleJson, withMeta: boolean): readonly string[] =>
  lines(14, [['ID', rule.ID], ...rulePairs(rule, withMeta)])

export const bindingRuleEntry = (rule: BindingRuleJson, withMeta: boolean): readonly string[] => [
  `${rule.ID}:`,
  ...lines(14, rulePairs(rule, withMeta)).map(indented),
]

export const templateLines = (template: PolicyTemplateJson, withMeta: boolean): readonly string[] => [
  ...lines(18, [
    ['Name', template.TemplateName],
    ['Description', template.Description],
  ]),
  'Input variables:',
  ...(template.Schema === ''
    ? ['   None']
    : ['   Name: String - Required - The name to be used within the policy. Names are in small letters.']),
  ...(withMeta && template.Schema !== '' ? ['Schema:', template.Schema] : []),
  'Raw Template:',
  template.Template,
]
