import { join } from 'node:path'
import { removeFileSync, replaceFileSync } from '../../../../lib/fs/durable-files.js'
import { readSmallFile } from '../../../../lib/fs/small-files.js'
import { ifValid, list, object, renamed, string, tryDecodeJson, validItems } from '../../../../lib/json/decoders.js'
import type { KnownPeer } from '../types.js'
import { unlessThrows } from '../../../../lib/errors.js'

/*
 * Reads and writes `members.json`, the agent's copy of the etcd member list, which is available before etcd starts. The
 * file stores `previousUrls` as `formerUrls`.
 */

const membersPath = (directory: string): string => join(directory, 'members.json')

const knownPeer = object({
  name: string,
  peerUrls: list(string),
  previousUrls: renamed('formerUrls', ifValid(list(string))),
})

/** Reads the persisted member list; empty if the file is missing or unreadable. */
export const readMembers = (directory: string): readonly KnownPeer[] =>
  tryDecodeJson(
    validItems(knownPeer),
    unlessThrows(() => readSmallFile(membersPath(directory))),
  ) ?? []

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
