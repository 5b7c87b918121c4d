import { flagValue, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { stringFlag } from './flags.js'

export const bindingRuleFlags: readonly FlagSpec[] = [
  stringFlag('description', 'TEXT', 'description of the binding rule'),
  stringFlag('selector', 'FILTER', 'identities that the rule matches, e.g. value.team == ops (default: all)'),
  stringFlag('bind-type', 'service|node|role', 'what they get (of a new rule, by default service)'),
  stringFlag('bind-name', 'NAME', 'name to bind; may contain ${...}: web-${value.team}'),
]

/** What flags say of a binding rule; what they do not say is left out. */
export function bindingRuleFromFlags(flags: ParsedFlags): Readonly<Record<string, string>> {
  const [description, selector] = [flagValue(flags, 'description'), flagValue(flags, 'selector')]
  const [type, name] = [flagValue(flags, 'bind-type'), flagValue(flags, 'bind-name')]
  return {
    ...(description !== undefined && { Description: description }),
    ...(selector !== undefined && { Selector: selector }),
    ...(type !== undefined && { BindType: type }),
    ...(name !== undefined && { BindName: name }),
  }
}
