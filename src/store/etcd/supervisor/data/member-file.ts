import { join } from 'node:path'
import { removeFileSync, replaceFileSync } from '../../../../lib/fs/durable-files.js'
import { isObject, isString, isStringArray, type Fields } from '../../../../lib/data/plain-data.js'
import { readSmallFile } from '../../../../lib/fs/small-files.js'
import type { KnownPeer } from '../types.js'

/*
 * Reads and writes `members.json`, the agent's copy of the etcd member list, which is available before etcd starts. The
 * file stores `previousUrls` as `formerUrls`.
 */

const membersPath = (directory: string): string => join(directory, 'members.json')

/** Reads the persisted member list; empty if the file is missing or unreadable. */
export function readMembers(directory: string): readonly KnownPeer[] {
  try {
    const parsed: unknown = JSON.parse(readSmallFile(membersPath(directory)) ?? '[]')
    return Array.isArray(parsed)
      ? parsed.filter(isPeer).map(({ name, peerUrls, formerUrls: previousUrls }) => ({
          name,
          peerUrls,
          ...(isStringArray(previousUrls) && { previousUrls }),
        }))
      : []
  } catch {
    return []
  }
}

/** Replaces the file atomically. */
export function writeMembers(directory: string, members: readonly KnownPeer[]): void {
  const stored = members.map(({ name, peerUrls, previousUrls }) => ({ name, peerUrls, formerUrls: previousUrls }))
  replaceFileSync(membersPath(directory), `${JSON.stringify(stored)}\n`)
}

/** Maximum previous URLs retained per member. */
const maxPreviousUrls = 4

/**
 * Returns the current members, each with its previous peer URLs. While the list lacks the URL that this member (`self`)
 * now advertises, that URL is retained among them too, since the others may already dial it.
 */
export function withPreviousUrls(
  before: readonly KnownPeer[],
  current: readonly KnownPeer[],
  self: { readonly name: string; readonly peerUrl: string },
): readonly KnownPeer[] {
  return current.map(({ name, peerUrls }) => {
    const known = before.find(one => one.name === name)
    const previous = [
      ...(known?.previousUrls ?? []),
      ...(known?.peerUrls ?? []),
      ...(name === self.name ? [self.peerUrl] : []),
    ].filter(url => !peerUrls.includes(url))
    return {
      name,
      peerUrls,
      ...(previous.length > 0 && { previousUrls: [...new Set(previous)].slice(-maxPreviousUrls) }),
    }
  })
}

export const removeMembersFile = (directory: string): void => {
  removeFileSync(membersPath(directory))
}

const isPeer = (value: unknown): value is KnownPeer & Fields =>
  isObject(value) && isString(value.name) && isStringArray(value.peerUrls)
