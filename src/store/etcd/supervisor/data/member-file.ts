import { join } from 'node:path'
import { isString, isStringArray } from '../../../../lib/data/type-checks.js'
import { removeFileSync, replaceFileSync } from '../../../../lib/fs/durable-files.js'
import { isObject } from '../../../../lib/data/plain-data.js'
import { readSmallFile } from '../../../../lib/fs/small-files.js'
import type { KnownPeer } from '../types.js'

const membersPath = (directory: string): string => join(directory, 'members.json')

/** Reads the persisted member list; empty if the file is missing or unreadable. */
export function readMembers(directory: string): readonly KnownPeer[] {
  try {
    const read: unknown = JSON.parse(readSmallFile(membersPath(directory)) ?? '[]')
    return Array.isArray(read)
      ? read.filter(isPeer).map(({ name, peerUrls, formerUrls }) => ({
          name,
          peerUrls,
          ...(isStringArray(formerUrls) && { formerUrls }),
        }))
      : []
  } catch {
    return []
  }
}

/** Replaces the file atomically. */
export function writeMembers(directory: string, members: readonly KnownPeer[]): void {
  replaceFileSync(membersPath(directory), `${JSON.stringify(members)}\n`)
}

/** Maximum previous URLs retained per member. */
const maxFormerUrls = 4

/**
 * Returns the current members, each with its previous peer URLs. `self` has this member's current URL, which the others
 * may learn before it appears in the list.
 */
export function withPreviousUrls(
  before: readonly KnownPeer[],
  seen: readonly KnownPeer[],
  own: { readonly name: string; readonly peerUrl: string },
): readonly KnownPeer[] {
  return seen.map(({ name, peerUrls }) => {
    const known = before.find(one => one.name === name)
    const past = [
      ...(known?.formerUrls ?? []),
      ...(known?.peerUrls ?? []),
      ...(name === own.name ? [own.peerUrl] : []),
    ].filter(url => !peerUrls.includes(url))
    return { name, peerUrls, ...(past.length > 0 && { formerUrls: [...new Set(past)].slice(-maxFormerUrls) }) }
  })
}

export const forgetMembers = (directory: string): void => {
  removeFileSync(membersPath(directory))
}

const isPeer = (value: unknown): value is KnownPeer =>
  isObject(value) && isString(value.name) && isStringArray(value.peerUrls)
