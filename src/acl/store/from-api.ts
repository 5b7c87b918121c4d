import type { Grants } from '../../catalog/index.js'
import { list, text } from '../../lib/json/lenient.js'
import { fieldsOf, objectsOf, type Fields } from '../../lib/data/plain-data.js'
import type { Duration } from '../../lib/time/duration.js'
import type { AuthMethodRequest } from './commands/auth-method.js'
import type { BindingRuleRequest } from './commands/binding-rule.js'

/*
 * Converts the ACL objects of a decoded request body or of a Consul snapshot, which have the same field names.
 */

/** Returns a templated policy's name variable. Consul writes its key in lowercase, and muster capitalized. */
export const nameVariable = (variables: unknown): string => text(fieldsOf(variables).Name ?? fieldsOf(variables).name)

/** Converts the identities and templated policies of a token or role. */
export const identitiesFromApi = (fields: Fields): Omit<Grants, 'policies'> => ({
  serviceIdentities: objectsOf(fields.ServiceIdentities).map(one => ({
    service: text(one.ServiceName),
    datacenters: list(one.Datacenters),
  })),
  nodeIdentities: objectsOf(fields.NodeIdentities).map(one => ({
    node: text(one.NodeName),
    datacenter: text(one.Datacenter),
  })),
  templatedPolicies: objectsOf(fields.TemplatedPolicies).map(one => ({
    template: text(one.TemplateName),
    name: nameVariable(one.TemplateVariables),
    datacenters: list(one.Datacenters),
  })),
})

/** The caller reads `MaxTokenTTL`, whose form differs. */
export const authMethodFromApi = (fields: Fields, maxTokenTtl: Duration): AuthMethodRequest => ({
  name: text(fields.Name),
  type: text(fields.Type),
  displayName: text(fields.DisplayName),
  description: text(fields.Description),
  maxTokenTtl,
  tokenLocality: text(fields.TokenLocality),
  config: fieldsOf(fields.Config),
})

export const bindingRuleFromApi = (fields: Fields): BindingRuleRequest => ({
  id: text(fields.ID),
  authMethod: text(fields.AuthMethod),
  selector: text(fields.Selector),
  bindType: text(fields.BindType),
  bindName: text(fields.BindName),
  ...(nameVariable(fields.BindVars) !== '' && { bindVars: { name: nameVariable(fields.BindVars) } }),
  description: text(fields.Description),
})
