import { closeSync, existsSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { randomBytes, type KeyObject } from 'node:crypto'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { flagValue, intFlag, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { newKey } from '../../lib/tls/index.js'
import { makePrivateSync } from '../../lib/fs/private-files.js'
import type { Io } from '../output/io.js'

/** In milliseconds. */
const day = 86_400_000

export const daysFlag = (defaultDays: number): FlagSpec =>
  intFlag('days', `validity period in days (default ${defaultDays})`)

/**
 * Returns a validity period of -days, starting at the current time.
 * @throws MusterError USAGE if it is less than one day
 */
export function validity(
  flags: ParsedFlags,
  defaultDays: number,
): { readonly notBefore: number; readonly notAfter: number } {
  const days = Number(flagValue(flags, 'days') ?? defaultDays)
  if (days < 1) throw new MusterError('USAGE', `-days must be at least 1, found ${days}`)
  const notBefore = Date.now()
  return { notBefore, notAfter: notBefore + days * day }
}

export const domainFlag: FlagSpec = stringFlag('domain', 'DOMAIN', 'the DNS domain of the agents (default consul)')

/** Returns a random 128-bit serial number. The top bit is cleared so that its DER encoding stays 16 bytes. */
export function randomSerial(): Buffer {
  const bytes = randomBytes(16)
  bytes[0] = (bytes[0] ?? 0) & 0x7f
  return bytes
}

/** Generates an EC P-256 key, as Consul does. */
export const newFileKey = (): KeyObject => newKey('P-256')

/** A certificate and its key. `name` is the file name without the suffix. */
export interface NamedPair {
  readonly name: string
  readonly certificate: string
  readonly key: KeyObject
}

/** @throws MusterError CLI_FILE if either file already exists */
export function assertPairAbsent(name: string, io: Io): void {
  const existing = filesOf(name).find(file => existsSync(path.resolve(io.cwd, file)))
  if (existing !== undefined)
    throw new MusterError('CLI_FILE', `${existing} already exists.`, {
      hint: 'move it away, or work in another folder',
    })
}

/** Returns the first numbered name whose files do not exist. */
export function freeName(nameOf: (number: number) => string, io: Io): string {
  for (let number = 0; ; number++) {
    const name = nameOf(number)
    if (!filesOf(name).some(file => existsSync(path.resolve(io.cwd, file)))) return name
  }
}

/** Writes both files and prints their names. Only the owner can read the key. Never overwrites a file. */
export function savePair({ name, certificate, key }: NamedPair, io: Io): void {
  const [certFile, keyFile] = filesOf(name)
  save(certFile, certificate, 0o666, io)
  save(keyFile, key.export({ type: 'sec1', format: 'pem' }), keyMode, io)
}

const keyMode = 0o600

const filesOf = (name: string): readonly [string, string] => [`${name}.pem`, `${name}-key.pem`]

function save(file: string, content: string | Buffer, mode: number, io: Io): void {
  try {
    const target = path.resolve(io.cwd, file)
    const descriptor = openSync(target, 'wx', mode)
    try {
      if (mode === keyMode) makePrivateSync(target)
      writeFileSync(descriptor, content)
    } finally {
      closeSync(descriptor)
    }
  } catch (cause) {
    throw new MusterError('CLI_FILE', `cannot write ${file}: ${errorMessage(cause)}`, { cause })
  }
  io.out(`==> Saved ${file}\n`)
}

/**
 * Reads a PEM file, whose comments may be in any encoding.
 * @throws MusterError CLI_FILE whose message starts with `errorPrefix`
 */
export function readText(file: string, errorPrefix: string, io: Io): string {
  try {
    return legacyHookDecode(readFileSync(path.resolve(io.cwd, file)))
  } catch (cause) {
    const reason = errorCode(cause) === 'ENOENT' ? `open ${file}: no such file or directory` : errorMessage(cause)
    throw new MusterError('CLI_FILE', `${errorPrefix}: ${reason}`, {
      cause,
      hint: 'create a CA with "muster tls ca create", or specify its files with -ca and -key',
    })
  }
}
