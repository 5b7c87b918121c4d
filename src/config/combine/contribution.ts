import { startsProgram } from '../../checks/schema/index.js'
import type { ConfigContent } from '../read/content.js'
import type { FileEntries } from '../complete/entries.js'
import type { Path } from '../read/keys.js'
import type { DeclaredCheck, DeclaredObject, DeclaredService, DeclaredTemplate } from '../types.js'
import { allChecks } from '../complete/index.js'
import { objectId } from '../complete/objects/complete-object.js'

/** An ID that a file declares, and its path in the file. */
export interface Claim {
  readonly contribution: Contribution
  readonly id: string
  readonly path: Path
  /** The service that a check is nested in; '' for services and top-level checks. */
  readonly serviceId: string
  /** Whether the check runs a local executable. */
  readonly script: boolean
}

/** The declarations of one version of a file. Cached until the file changes. */
export interface Contribution {
  readonly file: string
  readonly content: ConfigContent
  /** Everything that has no ID. */
  readonly entries: Pick<FileEntries, 'ok' | 'watches' | 'diagnostics'>
  readonly services: readonly {
    readonly declared: DeclaredService
    readonly claim: Claim
    readonly checks: readonly Claim[]
  }[]
  readonly checks: readonly { readonly declared: DeclaredCheck; readonly claim: Claim }[]
  /** A template's ID is its destination. */
  readonly templates: readonly { readonly declared: DeclaredTemplate; readonly claim: Claim }[]
  readonly objects: readonly { readonly declared: DeclaredObject; readonly claim: Claim }[]
}

/** Lists the IDs that a file's declarations claim. */
export function contributionOf(file: string, content: ConfigContent, entries: FileEntries): Contribution {
  const { ok, watches, diagnostics } = entries
  const isEmpty = ok && watches.length === 0 && diagnostics.length === 0
  const contribution: { -readonly [Key in keyof Contribution]: Contribution[Key] } = {
    file,
    content,
    entries: isEmpty ? noEntries : { ok, watches, diagnostics },
    services: nothing,
    checks: nothing,
    templates: nothing,
    objects: nothing,
  }
  // `map` instead of `push`: growing arrays reserve spare capacity, which adds up over thousands of files.
  if (entries.services.length > 0) {
    contribution.services = entries.services.map(({ declared, path }) => {
      const { id, checks: serviceChecks, tagChecks } = declared.definition
      const tagPath = (at: number): Path => path.concat('tags_from_checks', tagChecks?.[at]?.tag ?? '')
      return {
        declared,
        claim: { contribution, id, path, serviceId: '', script: false },
        checks: allChecks(declared.definition).map((check, i) => ({
          contribution,
          id: check.id,
          path: i < serviceChecks.length ? checkPath(content, path, i) : tagPath(i - serviceChecks.length),
          serviceId: id,
          script: startsProgram(check.kind.type),
        })),
      }
    })
  }
  if (entries.checks.length > 0) {
    contribution.checks = entries.checks.map(({ declared, path }) => {
      const { id, kind } = declared.definition
      return { declared, claim: { contribution, id, path, serviceId: '', script: startsProgram(kind.type) } }
    })
  }
  if (entries.templates.length > 0) {
    contribution.templates = entries.templates.map(({ declared, path }) => ({
      declared,
      claim: { contribution, id: declared.definition.destination, path, serviceId: '', script: false },
    }))
  }
  if (entries.objects.length > 0) {
    contribution.objects = entries.objects.map(({ declared, path }) => ({
      declared,
      claim: { contribution, id: objectId(declared.definition), path, serviceId: '', script: false },
    }))
  }
  return contribution
}

const nothing: readonly never[] = Object.freeze([])
const noEntries: Contribution['entries'] = Object.freeze({ ok: true, watches: nothing, diagnostics: nothing })

/** Returns the path of a service's check. Entries of `checks` come before `check`. */
function checkPath(content: ConfigContent, service: Path, index: number): Path {
  let value: unknown = content.written
  for (const step of service) value = (value as Readonly<Record<string | number, unknown>>)[step]
  const list = (value as { readonly checks?: readonly unknown[] }).checks ?? []
  // `concat` instead of spreading `service`, which would reserve room for 17 more elements.
  if (index < list.length) return service.concat('checks', index)
  return service.length === 1 ? onlyCheck : service.concat('check')
}

/** Shared by all files with a single service. */
const onlyCheck: Path = Object.freeze(['service', 'check'])
