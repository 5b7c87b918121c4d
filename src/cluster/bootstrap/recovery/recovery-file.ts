// The format of `raft/peers.json`, which an operator writes to recover from a loss of quorum, as in Consul.

import { isIP } from 'node:net'
import { MusterError } from '../../../lib/errors.js'
import { parseHostPort } from '../../../lib/net/host-port.js'
import { jsonBody } from '../../../lib/json/dialects.js'
import { findJsonSyntaxError } from '../../../lib/json/syntax-error-finder.js'
import { skipString, skipTrivia } from '../../../lib/json/skip.js'
import { isObject } from '../../../lib/data/plain-data.js'
import { LineMap } from '../../../lib/syntax/line-map.js'

/** A server listed in `raft/peers.json`. `id` is its node ID, or '' if the file gives only its address. */
export interface SurvivingServer {
  readonly id: string
  /** Raft address `ip:port`. */
  readonly address: string
}

/**
 * Parses `raft/peers.json`, which lists the surviving servers: `["10.0.1.8:8300"]`, or objects `{"id": "<node id>",
 * "address": "10.0.1.8:8300", "non_voter": false}`.
 * @throws MusterError CLUSTER_RECOVERY_FILE with the file, line and column
 */
export function readSurvivors(file: string, text: string): readonly SurvivingServer[] {
  const invalid = (offset: number, message: string): MusterError =>
    new MusterError('CLUSTER_RECOVERY_FILE', `${file}:${new LineMap(text).label(offset)}: ${message}`, {
      hint: 'list the Raft addresses of the surviving servers, e.g. ["10.0.1.8:8300"], or delete the file',
    })
  const problem = findJsonSyntaxError(text, { ...jsonBody, inputName: 'file' })
  if (typeof problem === 'object') throw invalid(problem.at, problem.message)
  const list: unknown = problem === 'empty' ? [] : JSON.parse(text)
  if (!Array.isArray(list) || list.length === 0)
    throw invalid(skipTrivia(text, 0), 'expected a non-empty list of servers')
  return list.map((item, index) => {
    const survivor = readSurvivor(item)
    if (typeof survivor === 'string') throw invalid(elementOffset(text, index), survivor)
    return survivor
  })
}

/** Returns the offset of an element in a valid JSON list. */
function elementOffset(text: string, index: number): number {
  let at = text.indexOf('[') + 1
  for (let depth = 0, commas = 0; commas < index; at++) {
    const char = text.charAt(at)
    if (char === '"') at = skipString(text, at) - 1
    else if ('[{'.includes(char)) depth++
    else if (']}'.includes(char)) depth--
    else if (char === ',' && depth === 0) commas++
  }
  return skipTrivia(text, at)
}

/** Returns the server, or an error message. */
function readSurvivor(item: unknown): SurvivingServer | string {
  const { id, address } = isObject(item) ? { id: '', address: undefined, ...item } : { id: '', address: item }
  if (typeof address !== 'string' || typeof id !== 'string')
    return 'a server is written as "ip:port" or as {"id": "...", "address": "ip:port"}'
  const parsed = parseHostPort(address, 0)
  if (parsed === undefined || isIP(parsed.host) === 0) return `'${address.slice(0, 100)}' is not a valid ip:port`
  return { id, address }
}
