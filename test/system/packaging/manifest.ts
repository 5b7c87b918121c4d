import fs from 'node:fs'
import { parseAllDocuments } from 'yaml'

export const manifest = 'packaging/kubernetes/muster.yaml'

export interface ContainerSpec {
  readonly image: string
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly env?: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
  }[]
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
  readonly securityContext: { readonly runAsUser?: number }
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } }
  readonly readinessProbe?: { readonly httpGet: { readonly path: string; readonly port: number } }
}

export interface VolumeSpec {
  readonly name: string
  readonly emptyDir?: object
  readonly projected?: {
    readonly sources: readonly Readonly<Record<string, { readonly name: string; readonly optional?: boolean }>>[]
  }
}

/** A workload with a pod template: a StatefulSet or a DaemonSet. */
export interface Controller {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: {
    readonly template: {
      readonly metadata: object
      readonly spec: {
        readonly securityContext: { readonly fsGroup?: number }
        readonly tolerations?: readonly object[]
        readonly volumes: readonly VolumeSpec[]
        readonly initContainers?: readonly ContainerSpec[]
        readonly containers: readonly [ContainerSpec]
      }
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
