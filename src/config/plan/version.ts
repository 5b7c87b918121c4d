// Loads one side of a plan into a form that does not depend on the location of its checkout.
import path from 'node:path'
import { addTo } from '../../lib/data/grouped.js'
import { isObject } from '../../lib/data/plain-data.js'
import { keySourceOf, listKeyFiles } from '../key-files.js'
import { pathsIn } from '../named-files.js'
import { readKeyFile } from '../read-key-file.js'
import { readContent, type ConfigContent } from '../read/content.js'
import { noEffectReason } from '../read/key-notes.js'
import { dotted, nodeAt, valueAt } from '../read/keys.js'
import { listedEntries, type ListedEntry } from '../read/listed-entries.js'
import { formatOf } from '../read/listing.js'
import type { Declared, DeclaredObject, DeclaredTemplate, Origin } from '../types.js'
import { loadOnce, type ConfigLoadOptions } from '../validate.js'
import { CheckoutFiles, digest, fileDigest } from './checkout-files.js'
import { leavesOf, type Values } from './leaves.js'
import type { PlanTarget, Side } from './targets.js'

/** The largest value that etcd accepts. A file above the configured limit is reported as an error. */
const maxValueSize = 10 * 2 ** 20

/** Something that a plan lists, although no file declares it. */
export interface Input {
  readonly definition: { readonly kind: 'host' | 'file' | 'variable'; readonly name: string; readonly value: string }
  readonly origin: Origin
}

export class ConfigVersion {
  readonly load: ReturnType<typeof loadOnce>
  readonly files: CheckoutFiles
  readonly #entries: ReadonlyMap<Origin | undefined, ListedEntry>

  constructor(target: PlanTarget, side: Side, options: ConfigLoadOptions) {
    this.load = loadOnce(side.paths, options)
    this.files = new CheckoutFiles(target, side)
    this.#entries = new Map(
      this.load.contents.flatMap(({ written, origins }) => listedEntries(written).map((one, i) => [origins[i], one])),
    )
  }

  /** The declarations, with their {@link opaqueValues} in their definitions, and with the contents of keys. */
  comparable(): Declared {
    const { declared } = this.load
    const extend = <Entry extends { definition: object; origin: Origin }>(
      all: Iterable<readonly [string, Entry]>,
      overrides = {},
    ) =>
      new Map<string, Entry>(
        [...all].map(([id, one]) => [
          id,
          { ...one, definition: { ...one.definition, ...overrides, opaque: this.opaqueValues(one.origin) } },
        ]),
      )
    return {
      ...declared,
      services: extend(declared.services),
      checks: extend(declared.checks),
      templates: extend(declared.templates, { source: '' }),
      objects: extend([...declared.objects].flatMap(([id, object]) => this.#withKeyContents(id, object))),
    }
  }

  /**
   * The keys of a declaration that are compared as they are written, and whose values are never shown. Of a service or
   * check, these are the keys without effect, which its definition lacks.
   */
  opaqueValues(origin: Origin | undefined): Values {
    const entry = this.#entries.get(origin)
    if (origin === undefined || entry === undefined || entry.kind === 'kv' || entry.kind === 'watch') return new Map()
    const leaves = leavesOf(
      entry.item,
      (at, value) => nodeAt(at)?.kind === 'object' || isObject(valueAt(value, [0])),
      entry.path,
    ).filter(([at, value]) => !['service', 'check'].includes(entry.kind) || noEffectReason(at, value) !== undefined)
    const values = new Map(leaves.map(([at, value]) => [dotted(at.slice(entry.path.length)), value]))
    const source = values.get('source')
    if (typeof source === 'string')
      values.set('source', [
        this.files.portable(path.resolve(source)),
        ...this.files.find(source, origin).map(fileDigest),
      ])
    return values
  }

  /** The templates whose source is not at the written path but in the checkout, with the path there. */
  relocatedTemplates(): readonly DeclaredTemplate[] {
    return [...this.load.declared.templates.values()].flatMap(({ definition, origin }) => {
      const [source] = this.files.find(this.#writtenText(origin, 'source'), origin)
      return source === undefined || path.resolve(source) === definition.source
        ? []
        : { definition: { ...definition, source }, origin }
    })
  }

  /** Scripts, certificates and other named files, by their written paths. */
  namedFiles(): ReadonlyMap<string, readonly Input[]> {
    const named = this.load.contents.flatMap(content => {
      const sources = new Set(content.origins.map(origin => this.#writtenText(origin, 'source')))
      return pathsIn({ file: content.file, referenced: content.referenced, written: { ...content.written, kv: [] } })
        .filter(({ written }) => !sources.has(written))
        .map(({ written }) => [written, content] as const)
    })
    return new Map(
      [...new Map(named)].map(([written, content]) => [
        this.files.portable(written),
        this.files.find(written, content).map(file => this.fileInput(file)),
      ]),
    )
  }

  fileInput(file: string): Input {
    return {
      definition: { kind: 'file', name: this.files.nameOf(file), value: fileDigest(file) },
      origin: { file, line: 1, column: 1 },
    }
  }

  /** Where each variable is used, and with which defaults. The agent's environment may differ from that of the plan. */
  variables(): readonly Input[] {
    if (!this.load.expandsEnv) return []
    const uses = new Map<string, { readonly text: string; readonly locate: () => Origin }[]>()
    for (const content of this.load.contents.filter(({ text }) => text.includes('${')))
      for (const [at, value] of leavesOf(unexpanded(content)))
        for (const [reference, name] of String(value).matchAll(/\$\$|\$\{(\w+|file:[^}]+?)(?::-[^}]*)?\}/g)) {
          const text = `${at.findLast(step => typeof step === 'string')} ${reference}`
          if (name !== undefined) addTo(uses, name, { text, locate: () => content.locate(at) })
        }
    return [...uses].flatMap(([name, all]) => {
      const value = all
        .map(({ text }) => text)
        .sort()
        .join()
      return all.slice(0, 1).map(({ locate }) => ({ definition: { kind: 'variable', name, value }, origin: locate() }))
    })
  }

  /** The absolute paths of the files and directories that keys are read from. */
  keySources(): readonly string[] {
    return [...this.load.declared.objects.values()].flatMap(object => this.#keySource(object)?.source.path ?? [])
  }

  #keySource({ definition, origin }: DeclaredObject) {
    const named = keySourceOf(definition, maxValueSize)
    if (named === undefined) return undefined
    const written = this.#writtenText(origin, named.isDirectory ? 'directory' : 'file')
    const found = path.isAbsolute(written) ? this.files.find(written, origin, named.isDirectory)[0] : undefined
    return { written, source: { ...named, path: path.resolve(found ?? named.path) } }
  }

  #writtenText(origin: Origin, key: string): string {
    const value = valueAt(this.#entries.get(origin)?.item, [key])
    return typeof value === 'string' ? value : ''
  }

  /** Replaces the path in an entry of `kv` with a digest of each key's file. */
  #withKeyContents(id: string, object: DeclaredObject): readonly (readonly [string, DeclaredObject])[] {
    const { definition, origin } = object
    const named = this.#keySource(object)
    if (named === undefined || (definition.kind !== 'key' && definition.kind !== 'prefix')) return [[id, object]]
    const { written, source } = named
    const location = path.normalize(this.files.portable(written))
    const { flags, isInitial } = definition
    const key = (name: string, value: string) =>
      [`key/${name}`, { origin, definition: { kind: 'key', name, flags, isInitial, content: { value } } }] as const
    const contents = [...listKeyFiles(source)].flatMap(({ type, name }) => {
      const read = type === 'file' ? readKeyFile(source, name) : undefined
      return Buffer.isBuffer(read) ? [{ name: source.prefix + name, value: digest(read) }] : []
    })
    // The path matters only if the agent may find something else there than the plan does.
    const directory = contents.length === 0 || path.isAbsolute(location) ? location : ''
    return definition.kind === 'key'
      ? [key(definition.name, `${directory}\0${contents[0]?.value}`)]
      : [
          [id, { origin, definition: { ...definition, directory } }],
          ...contents.map(({ name, value }) => key(name, value)),
        ]
  }
}

const unexpanded = ({ file, text }: ConfigContent): object =>
  readContent(file, text, formatOf(file, undefined) ?? 'json').written
