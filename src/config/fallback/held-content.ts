import { isObject } from '../../lib/data/plain-data.js'
import type { Content } from '../read/content.js'
import type { Contribution } from '../combine/contribution.js'
import type { Path } from '../read/keys.js'
import type { Origin } from '../types.js'

type Values = Readonly<Record<string, unknown>>

/**
 * The effective content of a changed HCL file that may still be being written: the new content, plus whatever only the
 * running content has. Where both define an entry or setting, the new one wins.
 */
export class HeldContent implements Content {
  readonly parsed = true
  readonly ok = true
  readonly blank = false
  readonly faulty: Content['faulty']
  readonly diagnostics: Content['diagnostics']
  readonly written: Content['written']
  readonly settings: Content['settings']
  readonly named: Content['named']
  readonly origins: Content['origins']

  /** Number of previous versions retained along with the new one. */
  readonly depth: number

  constructor(
    readonly now: Content,
    readonly before: Content,
  ) {
    this.depth = before instanceof HeldContent ? before.depth + 1 : 1
    this.faulty = now.faulty
    this.diagnostics = now.diagnostics
    this.written = now.written
    this.settings = before.settings === undefined ? now.settings : deepMerge(now.settings ?? {}, before.settings)
    this.named = now.named
    this.origins = now.origins
  }

  get file(): string {
    return this.now.file
  }

  /** The text to fall back to, which is the previous one until the file has settled. */
  get text(): string {
    return this.before.text
  }

  place(path: Path, what?: 'key' | 'value'): Origin {
    return this.#holder(path).place(path, what)
  }
  name(path: Path): string {
    return this.#holder(path).name(path)
  }

  #holder(path: Path): Content {
    return valueAt(this.now.written, path) === undefined && valueAt(this.before.settings, path) !== undefined
      ? this.before
      : this.now
  }
}

/**
 * Returns the new entries, plus the previous entries whose IDs are missing from them. Other files may claim those IDs
 * at any time.
 */
export function heldContribution(content: HeldContent, now: Contribution, before: Contribution): Contribution {
  const services = new Set(now.services.map(({ claim }) => claim.id))
  const checks = new Set([
    ...now.checks.map(({ claim }) => claim.id),
    ...now.services.flatMap(service => service.checks.map(({ id }) => id)),
  ])
  const watches = new Set(now.entries.watches.map(({ written }) => JSON.stringify(written)))
  const templates = new Set(now.templates.map(({ claim }) => claim.id))
  return {
    file: now.file,
    content,
    entries: {
      ...now.entries,
      watches: [
        ...now.entries.watches,
        ...before.entries.watches.filter(({ written }) => !watches.has(JSON.stringify(written))),
      ],
    },
    services: [
      ...now.services,
      ...before.services
        .filter(({ claim }) => !services.has(claim.id))
        .map(({ declared, claim, checks: inside }) => ({
          declared,
          claim: { ...claim, held: true },
          checks: inside.map(check => ({ ...check, held: true })),
        })),
    ],
    checks: [
      ...now.checks,
      ...before.checks
        .filter(({ claim }) => !checks.has(claim.id))
        .map(({ declared, claim }) => ({ declared, claim: { ...claim, held: true } })),
    ],
    templates: [
      ...now.templates,
      ...before.templates
        .filter(({ claim }) => !templates.has(claim.id))
        .map(({ declared, claim }) => ({ declared, claim: { ...claim, held: true } })),
    ],
  }
}

/** Whether `current` lacks any entry or setting that `before` has. */
export function removesAnything(now: Contribution, before: Contribution): boolean {
  const ids = (list: Contribution['services' | 'checks' | 'templates']): ReadonlySet<string> =>
    new Set(list.map(({ claim }) => claim.id))
  const services = ids(now.services)
  const checks = ids(now.checks)
  const templates = ids(now.templates)
  const watches = new Set(now.entries.watches.map(({ written }) => JSON.stringify(written)))
  return (
    before.services.some(({ claim }) => !services.has(claim.id))
    || before.checks.some(({ claim }) => !checks.has(claim.id))
    || before.templates.some(({ claim }) => !templates.has(claim.id))
    || before.entries.watches.some(({ written }) => !watches.has(JSON.stringify(written)))
    || lacks(now.content.settings ?? {}, before.content.settings ?? {})
  )
}

function lacks(now: Values, before: Values): boolean {
  return Object.entries(before).some(([key, value]) => {
    const other = now[key]
    return other === undefined || (isObject(value) && isObject(other) && lacks(other, value))
  })
}

/** Deep-merges two objects; the first takes precedence. */
function deepMerge(now: Values, before: Values): Values {
  const both: Record<string, unknown> = { ...before, ...now }
  for (const [key, value] of Object.entries(before)) {
    const other = now[key]
    if (isObject(value) && isObject(other)) both[key] = deepMerge(other, value)
  }
  return both
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce<unknown>(
    (found, step) =>
      Array.isArray(found) ? (found as unknown[])[Number(step)] : isObject(found) ? found[step] : undefined,
    value,
  )
}
