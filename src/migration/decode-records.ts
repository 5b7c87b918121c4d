import { decodeKv } from '../catalog/index.js'
import { isObject, tryParseObject } from '../lib/data/plain-data.js'
import { consulType, readConsulValue, recordType, type SavedRecords } from '../backup/index.js'

/** Yields each record in the form of `consul snapshot decode`, with bigints for large integers and base64 for bytes. */
export function* decodeRecords(saved: SavedRecords): Generator<{ readonly Type: string; readonly Data: unknown }> {
  if (saved.writer === 'consul') {
    for (const record of saved.records) {
      const value = readConsulValue(record)
      const data = isObject(value) && Buffer.isBuffer(value.Key) ? { ...value, Key: value.Key.toString() } : value
      yield { Type: consulType(record.type), Data: withBase64(data) }
    }
    return
  }
  for (const { key, value, created, modified } of saved.records) {
    const data = { ...contentOf(key, Buffer.from(value)), CreateIndex: created, ModifyIndex: modified }
    yield { Type: recordType(key), Data: withBase64(data) }
  }
}

function contentOf(key: string, stored: Buffer): object {
  if (!key.startsWith('kv/')) return { Key: key, Value: tryParseObject(stored.toString()) ?? stored }
  const { flags, value } = decodeKv(stored)
  return { Key: key.slice('kv/'.length), Flags: flags, Value: value }
}

function withBase64(value: unknown): unknown {
  if (Buffer.isBuffer(value)) return value.toString('base64')
  if (Array.isArray(value)) return value.map(withBase64)
  return isObject(value)
    ? Object.fromEntries(Object.entries(value).map(([name, one]) => [name, withBase64(one)]))
    : value
}
