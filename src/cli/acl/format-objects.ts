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
import { indented, lines, linkLines, metaPairs, printObjects, formatGoTime, variableName } from './format-fields.js'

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
    ...(token.BoundNode === undefined ? [] : [['Bound Node', token.BoundNode] as const]),
    ...(token.BoundDatacenter === undefined ? [] : [['Bound Datacenter', token.BoundDatacenter] as const]),
    ...(token.AuthMethod === undefined ? [] : [['Auth Method', token.AuthMethod] as const]),
    ['Create Time', formatGoTime(token.CreateTime)],
    ...(token.ExpirationTime === undefined ? [] : [['Expiration Time', formatGoTime(token.ExpirationTime)] as const]),
    ...(token.Legacy === undefined ? [] : [['Legacy', String(token.Legacy)] as const]),
    ...metaPairs(token, withMeta),
  ]),
  ...linkLines(token),
  ...(token.Rules === undefined || token.Rules === '' ? [] : ['Rules:', token.Rules]),
]

export const tokenEntry = (token: TokenJson, withMeta: boolean): readonly string[] =>
  tokenLines({ ...token, Legacy: token.Legacy ?? false }, withMeta)

const policyLines = (policy: PolicyJson, withMeta: boolean): readonly string[] => [
  ...lines(14, [
    ['ID', policy.ID],
    ['Name', policy.Name],
    ['Description', policy.Description],
    ['Datacenters', (policy.Datacenters ?? []).join(', ')],
    ...metaPairs(policy, withMeta),
  ]),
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
  ...lines(14, [
    ['ID', policy.ID],
    ['Description', policy.Description],
    ['Datacenters', (policy.Datacenters ?? []).join(', ')],
    ...metaPairs(policy, withMeta),
  ]).map(indented),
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

export const authMethodLines = (method: AuthMethodJson, withMeta: boolean): readonly string[] => [
  ...lines(15, [
    ['Name', method.Name],
    ['Type', method.Type],
    ...optionalPair('DisplayName', method.DisplayName),
    ['Description', method.Description ?? ''],
    ...optionalPair('MaxTokenTTL', method.MaxTokenTTL),
    ...optionalPair('TokenLocality', method.TokenLocality),
    ...metaPairs(method, withMeta),
  ]),
  'Config:',
  JSON.stringify(method.Config ?? {}, null, 2),
]

export const authMethodEntry = (method: AuthMethodJson, withMeta: boolean): readonly string[] => [
  `${method.Name}:`,
  ...lines(15, [
    ['Type', method.Type],
    ...optionalPair('DisplayName', method.DisplayName),
    ['Description', method.Description ?? ''],
    ...metaPairs(method, withMeta),
  ]).map(indented),
]

const optionalPair = (name: string, value: string | undefined): readonly (readonly [string, string])[] =>
  value === undefined || value === '' ? [] : [[name, value]]

const rulePairs = (rule: BindingRuleJson, withMeta: boolean): readonly (readonly [string, string])[] => [
  ['AuthMethod', rule.AuthMethod],
  ['Description', rule.Description],
  ['BindType', rule.BindType],
  ['BindName', rule.BindName],
  ...optionalPair('BindVars', rule.BindVars && `Name=${variableName(rule.BindVars) ?? ''}`),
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
