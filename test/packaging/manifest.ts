import fs from 'node:fs'
import { parseAllDocuments } from 'yaml'

export const manifest = 'packaging/kubernetes/muster.yaml'

interface Container {
  readonly args: readonly string[]
  readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } }
}

/** What Kubernetes makes pods of. */
export interface Controller {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: {
    readonly template: {
      readonly metadata: object
      readonly spec: { readonly volumes: readonly object[]; readonly containers: readonly [Container] }
    }
    readonly volumeClaimTemplates?: readonly { readonly metadata: { readonly name: string } }[]
  }
}

export function controllerOf(kind: 'StatefulSet' | 'DaemonSet'): Controller {
  const objects = parseAllDocuments(fs.readFileSync(manifest, 'utf8')).map(document => document.toJS() as Controller)
  const controller = objects.find(object => object.kind === kind)
  if (controller === undefined) throw new Error(`${manifest} has no ${kind}`)
  return controller
}
