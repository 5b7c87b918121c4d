import { flagValue, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { aclCommandError } from './command-errors.js'

export const bindingRuleFlags: readonly FlagSpec[] = [
  stringFlag('description', 'TEXT', 'description of the binding rule'),
  stringFlag('selector', 'FILTER', 'identities that the rule matches, e.g. value.team == ops (default: all)'),
  stringFlag('bind-type', 'TYPE', 'service, node, role, policy or templated-policy (default for a new rule: service)'),
  stringFlag('bind-name', 'NAME', 'name to bind; may contain ${...}: web-${value.team}'),
  stringFlag('bind-vars', 'Name=VALUE', 'the name variable of a templated policy; may contain ${...}'),
]

/** Returns the fields of a binding rule that the flags set. */
export function bindingRuleFromFlags(flags: ParsedFlags): Readonly<Record<string, unknown>> {
  const description = flagValue(flags, 'description')
  const selector = flagValue(flags, 'selector')
  const type = flagValue(flags, 'bind-type')
  const name = flagValue(flags, 'bind-name')
  const variable = flagValue(flags, 'bind-vars')
  return {
    ...(description !== undefined && { Description: description }),
    ...(selector !== undefined && { Selector: selector }),
    ...(type !== undefined && { BindType: type }),
    ...(name !== undefined && { BindName: name }),
    // Only a templated policy has variables.
    ...(type !== undefined && type !== 'templated-policy' && { BindVars: undefined }),
    ...(variable !== undefined && { BindVars: { Name: nameIn(variable) } }),
  }
}

function nameIn(variable: string): string {
  const name = /^name=(.*)$/is.exec(variable)?.[1]
  if (name === undefined)
    throw aclCommandError(`Malformed -bind-vars argument: ${JSON.stringify(variable)}`, 'write -bind-vars Name=VALUE')
  return name
}
