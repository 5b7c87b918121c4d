import path from 'node:path'
import { parseExactly, readUint64 } from '../../../lib/data/big-numbers.js'
import { objectsOf, type Fields } from '../../../lib/data/plain-data.js'
import { Int, Struct, toBytes } from '../../../lib/go-template/index.js'
import type { Unchecked } from '../../../model/api/common.js'
import type { KvEntryJson } from '../../../model/api/data.js'
import { stringOf } from './catalog-values.js'
import { partsOf, request, scopePattern, type ArgumentParts, type TemplateQuery } from './query.js'

const keyForm = new RegExp(`^(?<key>[^@?\\p{Cs}]*)${scopePattern}$`, 'u')

function keyOf(argument: string): { readonly name: string; readonly url: string; readonly parts: ArgumentParts } {
  const parts = partsOf(argument, keyForm, 'PATH[@DATACENTER]')
  // The API redirects to the clean path. Cleaning it here also keeps `..` from leaving /v1/kv.
  const name = path.posix.normalize(`/${parts.key ?? ''}`).slice(1)
  return { name, url: `/v1/kv/${name.split('/').map(encodeURIComponent).join('/')}`, parts }
}

const entriesOf = (body: string): readonly Fields[] => (body === '' ? [] : objectsOf(parseExactly(body)))
const valueOf = (entry: Unchecked<KvEntryJson>): string =>
  Buffer.from(stringOf(entry.Value), 'base64').toString('latin1')

/** The result is null if the key does not exist. */
export function keyQuery(argument: string): TemplateQuery<string | null> {
  const { name, url, parts } = keyOf(argument)
  return {
    kind: 'key',
    argument,
    ...request(url, parts, [{ resource: 'key', name }]),
    parse: body => entriesOf(body).map(valueOf)[0] ?? null,
  }
}

/** Reads all pairs below a prefix, including folder keys. */
export function prefixQuery(argument: string): TemplateQuery<readonly Struct[]> {
  const { name, url, parts } = keyOf(argument)
  const { length } = toBytes(name)
  const pairOf = (entry: Unchecked<KvEntryJson>): Struct => {
    const uint = (field: keyof KvEntryJson): Int => new Int(readUint64(entry[field]) ?? 0n, 'uint64')
    return new Struct('*dependency.KeyPair', {
      Path: stringOf(entry.Key),
      Key: stringOf(entry.Key).slice(length).replace(/^\/+/, ''),
      Value: valueOf(entry),
      CreateIndex: uint('CreateIndex'),
      ModifyIndex: uint('ModifyIndex'),
      LockIndex: uint('LockIndex'),
      Flags: uint('Flags'),
      Session: stringOf(entry.Session),
    })
  }
  return {
    kind: 'prefix',
    argument,
    ...request(url, parts, [{ resource: 'key', name, isPrefix: true }], { recurse: '' }),
    parse: body => entriesOf(body).map(pairOf),
  }
}
