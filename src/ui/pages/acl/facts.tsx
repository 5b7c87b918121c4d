import { texts } from '../../texts.js'
import { objectsIn, textIn, type AclKind, type AclObject } from './kinds.js'

const { access: words } = texts

const withScope = (name: string, datacenters: unknown): string =>
  datacenters === undefined ? name : words.inDatacenters(name, [datacenters].flat().map(String).join(', '))

function templatedPolicy(policy: AclObject): string {
  const variables = objectsIn([policy.TemplateVariables]).flatMap(one => Object.keys(one).map(key => textIn(one, key)))
  return withScope([textIn(policy, 'TemplateName'), ...variables].join(' '), policy.Datacenters)
}

/** What the form of an ACL object does not edit: its ID, and some of its grants and limits. */
export function ObjectFacts({ kind, object }: { readonly kind: AclKind; readonly object: AclObject }) {
  const isToken = kind.tab === 'tokens'
  const expiry = textIn(object, 'ExpirationTime')
  const scoped = objectsIn(object.ServiceIdentities).filter(one => one.Datacenters !== undefined)
  const facts = [
    [isToken ? words.accessor : words.id, [textIn(object, isToken ? 'AccessorID' : 'ID')]],
    [words.expires, isToken ? [expiry === '' ? words.never : new Date(expiry).toLocaleString()] : []],
    [words.jwtMethod, [textIn(object, 'AuthMethod')]],
    [words.onlyIn, [object.Datacenters ?? []].flat().map(String)],
    [words.boundNode, [textIn(object, 'BoundNode')]],
    [words.scopedIdentities, scoped.map(one => withScope(textIn(one, 'ServiceName'), one.Datacenters))],
    [
      words.nodeIdentities,
      objectsIn(object.NodeIdentities).map(one => withScope(textIn(one, 'NodeName'), one.Datacenter)),
    ],
    [words.templatedPolicies, objectsIn(object.TemplatedPolicies).map(templatedPolicy)],
  ] as const
  return (
    <dl class="facts">
      {facts
        .filter(([, values]) => values.some(value => value !== ''))
        .map(([label, values]) => [
          <dt key={label}>{label}</dt>,
          <dd key={`${label} values`}>
            {values.map(value => (
              <div key={value}>{value}</div>
            ))}
          </dd>,
        ])}
    </dl>
  )
}
