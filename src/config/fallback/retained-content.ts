import { isObject } from '../../lib/data/plain-data.js'
import type { ConfigContent } from '../read/content.js'
import type { Claim, Contribution } from '../combine/contribution.js'
import { valueAt, type Path } from '../read/keys.js'
import type { Origin } from '../types.js'

type Values = Readonly<Record<string, unknown>>

/**
 * The effective content of a changed HCL file that may still be being written: the new content, plus whatever only the
 * running content has. Where both define an entry or setting, the new one wins.
 */
export class RetainedContent implements ConfigContent {
  readonly parsed = true
  readonly ok = true
  readonly blank = false
  readonly invalidParts: ConfigContent['invalidParts']
  readonly diagnostics: ConfigContent['diagnostics']
  readonly written: ConfigContent['written']
  readonly settings: ConfigContent['settings']
  readonly namedFiles: ConfigContent['namedFiles']
  readonly origins: ConfigContent['origins']

  /** Number of previous versions retained along with the new one. */
  readonly depth: number

  constructor(
    readonly current: ConfigContent,
    readonly before: ConfigContent,
  ) {
    this.depth = before instanceof RetainedContent ? before.depth + 1 : 1
    this.invalidParts = current.invalidParts
    this.diagnostics = current.diagnostics
    this.written = current.written
    this.settings =
      before.settings === undefined ? current.settings : deepMerge(current.settings ?? {}, before.settings)
    this.namedFiles = current.namedFiles
    this.origins = current.origins
  }

  get file(): string {
    return this.current.file
  }

  /** The text to fall back to, which is the previous one until the file has settled. */
  get text(): string {
    return this.before.text
  }

  locate(path: Path, pointsAt?: 'key' | 'value'): Origin {
    return this.#contentFor(path).locate(path, pointsAt)
  }
  name(path: Path): string {
    return this.#contentFor(path).name(path)
  }

  #contentFor(path: Path): ConfigContent {
    return valueAt(this.current.written, path) === undefined && valueAt(this.before.settings, path) !== undefined
      ? this.before
      : this.current
  }
}

/**
 * Returns the new entries, plus the previous entries whose IDs are missing from them. Other files may claim those IDs
 * at any time.
 */
export function retainedContribution(
  content: RetainedContent,
  current: Contribution,
  before: Contribution,
): Contribution {
  const services = new Set(current.services.map(({ claim }) => claim.id))
  const checks = new Set([
    ...current.checks.map(({ claim }) => claim.id),
    ...current.services.flatMap(service => service.checks.map(({ id }) => id)),
  ])
  const watches = new Set(current.entries.watches.map(({ written }) => JSON.stringify(written)))
  return {
    file: current.file,
    content,
    entries: {
      ...current.entries,
      watches: [
        ...current.entries.watches,
        ...before.entries.watches.filter(({ written }) => !watches.has(JSON.stringify(written))),
      ],
    },
    services: [
      ...current.services,
      ...before.services
        .filter(({ claim }) => !services.has(claim.id))
        .map(({ declared, claim, checks: inside }) => ({
          declared,
          claim: { ...claim, isRetained: true },
          checks: inside.map(check => ({ ...check, isRetained: true })),
        })),
    ],
    checks: [
      ...current.checks,
      ...before.checks
        .filter(({ claim }) => !checks.has(claim.id))
        .map(({ declared, claim }) => ({ declared, claim: { ...claim, isRetained: true } })),
    ],
    templates: withRetained(current.templates, before.templates),
    objects: withRetained(current.objects, before.objects),
  }
}

interface Claimed {
  readonly claim: Claim
}

function dropped<Entry extends Claimed>(current: readonly Entry[], before: readonly Entry[]): readonly Entry[] {
  const ids = new Set(current.map(({ claim }) => claim.id))
  return before.filter(({ claim }) => !ids.has(claim.id))
}

const withRetained = <Entry extends Claimed>(current: readonly Entry[], before: readonly Entry[]): readonly Entry[] => [
  ...current,
  ...dropped(current, before).map(entry => ({ ...entry, claim: { ...entry.claim, isRetained: true } })),
]

/** Whether `current` lacks any entry or setting that `before` has. */
export function removesAnything(current: Contribution, before: Contribution): boolean {
  const lists = ['services', 'checks', 'templates', 'objects'] as const
  const watches = new Set(current.entries.watches.map(({ written }) => JSON.stringify(written)))
  return (
    lists.some(list => dropped<Claimed>(current[list], before[list]).length > 0)
    || before.entries.watches.some(({ written }) => !watches.has(JSON.stringify(written)))
    || lacksKeys(current.content.settings ?? {}, before.content.settings ?? {})
  )
}

function lacksKeys(current: Values, before: Values): boolean {
  return Object.entries(before).some(([key, value]) => {
    const other = current[key]
    return other === undefined || (isObject(value) && isObject(other) && lacksKeys(other, value))
  })
}

/** Deep-merges two objects; the first takes precedence. */
function deepMerge(current: Values, before: Values): Values {
  const both: Record<string, unknown> = { ...before, ...current }
  for (const [key, value] of Object.entries(before)) {
    const other = current[key]
    if (isObject(value) && isObject(other)) both[key] = deepMerge(other, value)
  }
  return both
}
