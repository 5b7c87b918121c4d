import type { SelectorTree } from '../../lib/filter/index.js'

export interface VerifiedIdentity {
  /** Fields for binding rule selectors: `value.user`, `list.groups`, `serviceaccount.namespace`. */
  readonly selectable: Readonly<Record<string, unknown>>
  /** Variables for bind names, such as `value.user`. */
  readonly variables: ReadonlyMap<string, string>
}

/** The fields that selectors can use, by auth method type. */
export const selectableFields = {
  jwt: { value: { map: 'string' }, list: { map: 'strings' } },
  kubernetes: { serviceaccount: { struct: { namespace: 'string', name: 'string', uid: 'string' } } },
} as const satisfies Readonly<Record<string, SelectorTree>>
