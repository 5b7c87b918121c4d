import { isObject, isString } from '../../lib/data/plain-data.js'
import { accepts } from '../../lib/json/decoders.js'
import { alias } from '../kinds/alias/schema.js'
import { docker } from '../kinds/docker/schema.js'
import { grpc } from '../kinds/grpc/schema.js'
import { h2ping } from '../kinds/h2ping/schema.js'
import { http } from '../kinds/http/schema.js'
import type { PollTiming } from './kind.js'
import { osService } from '../kinds/os-service/schema.js'
import { script } from '../kinds/script/schema.js'
import { tcp } from '../kinds/tcp/schema.js'
import { tls } from '../kinds/tls/schema.js'
import { ttl } from '../kinds/ttl/schema.js'
import { udp } from '../kinds/udp/schema.js'

/**
 * All check kinds, in the order that the schema and messages list them. Polled kinds are also listed in
 * `checks/runners.ts`, which fails to compile if one is missing.
 */
export const checkKinds = [http, tcp, udp, grpc, h2ping, script, osService, docker, alias, ttl, tls] as const

type AnyKind = (typeof checkKinds)[number]

export type CheckKindOptions = ReturnType<AnyKind['options']>

/** The name of a kind, which is the `Type` field in API responses. */
export type KindName = CheckKindOptions['type']

export type PolledOptions = Extract<CheckKindOptions, PollTiming>

export type PolledName = PolledOptions['type']

const byName: ReadonlyMap<string, AnyKind> = new Map(checkKinds.map(kind => [kind.name, kind]))

export function kindNamed(name: KindName): AnyKind {
  const kind = byName.get(name)
  if (kind === undefined) throw new TypeError(`there is no check kind "${name}"`)
  return kind
}

/** Whether checks of this kind run a user-specified executable. */
export const startsProgram = (name: string): boolean => byName.get(name)?.startsProgram === true

/** Whether a value read from disk is valid options for some check kind. */
export function isKindOptions(value: unknown): value is CheckKindOptions {
  if (!isObject(value) || !isString(value.type)) return false
  const kind = byName.get(value.type)
  return (
    kind !== undefined && Object.entries(kind.storedOptions).every(([key, decoder]) => accepts(decoder, value[key]))
  )
}
