import { hash as digest } from 'node:crypto'
import fs from 'node:fs'
import { sameData } from '../../lib/data/plain-data.js'
import { errorCode } from '../../lib/errors.js'
import { readSignature, signatureOf } from '../../lib/fs/file-signature.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import { keysIn } from '../own-keys.js'
import { readContent, unreadable, type ConfigContent } from '../read/content.js'
import { readReferenced, type Expansion } from '../read/expand.js'
import { danglingAt, missingAt, tooLargeAt, unreadableAt, type ListedFile } from '../read/listing.js'
import { decodeFile, sizeLimit } from '../read/syntax/index.js'
import type { Diagnostic } from '../types.js'

/** A config file as it was read. */
export interface DiskFile extends ListedFile {
  /** Valid or not. It is the same object as long as the bytes and the files that they refer to are the same. */
  readonly content: ConfigContent
  /** Hex SHA-256 of the bytes; '' if they could not be read. */
  readonly hash: string
  /** See {@link entrySignature}. It is also set if the bytes could not be read. */
  readonly signature: string | undefined
  readonly isLink: boolean
}

interface Parser {
  readonly expansion: Expansion | undefined
  readonly secrets: SecretValues
}

type Metadata = Pick<DiskFile, 'signature' | 'isLink'>

const noMetadata: Metadata = { signature: undefined, isLink: false }

interface ReadOptions {
  /** The result of the last read. */
  readonly previous: DiskFile | undefined
  /** Reads the file although its signature is the same, because timestamps can be too coarse. */
  readonly force: boolean
  /** Whether a link to something else than a file is an error. Otherwise it is no config file. */
  readonly hasLastGood: boolean
}

/** Returns undefined if the file is gone, and `previous` if it has not changed. */
export function readFile(listed: ListedFile, options: ReadOptions, parser: Parser): DiskFile | undefined {
  const { previous, force, hasLastGood } = options
  const { path } = listed
  let metadata = noMetadata
  try {
    let stats = fs.lstatSync(path)
    const isLink = stats.isSymbolicLink()
    metadata = { signature: signatureOf(stats), isLink }
    if (isLink) {
      stats = fs.statSync(path)
      metadata = { signature: signatureOf(stats), isLink }
    }
    if (!stats.isFile()) return hasLastGood ? danglingLink(listed, metadata) : undefined
    const isUnchanged = previous?.isLink === isLink && previous.signature === metadata.signature
    if (isUnchanged && previous.hash !== '' && !force) return previous
    if (stats.size > sizeLimit) return failedRead(listed, metadata, tooLargeAt(path, stats.size, sizeLimit))
    return parseBytes(listed, metadata, fs.readFileSync(path), previous, parser)
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return danglingLink(listed, metadata)
    return failedRead(listed, metadata, unreadableAt(path, error))
  }
}

/** Returns undefined if the file is not a link. */
function danglingLink(listed: ListedFile, metadata: Metadata): DiskFile | undefined {
  const error = danglingAt(listed.path)
  return error && failedRead(listed, metadata, error)
}

const failedRead = (listed: ListedFile, metadata: Metadata, error: Diagnostic): DiskFile =>
  diskFile(listed, metadata, '', unreadable(listed.path, '', [error]))

/** Stands for a file that the command line names, and that is gone. */
export const missingFile = (listed: ListedFile): DiskFile =>
  failedRead(listed, { signature: entrySignature(listed.path), isLink: false }, missingAt(listed.path))

/** Stands for a file of which only an earlier process has read a version. */
export const unreadFile = (listed: ListedFile): DiskFile =>
  diskFile(listed, noMetadata, '', unreadable(listed.path, '', []))

/** @param index the position among the values of `-hcl` */
export function parseFragment(text: string, index: number, parser: Parser): DiskFile {
  const path = index === 0 ? '-hcl' : `-hcl[${index + 1}]`
  return parseBytes({ path, format: 'hcl' }, noMetadata, Buffer.from(text), undefined, parser)
}

/** Expands a file again if one of the files that `${file:PATH}` has read is different now. */
export function withCurrentReferences(file: DiskFile, parser: Parser): DiskFile {
  const { referenced, text } = file.content
  if (referenced === undefined) return file
  const isCurrent = [...referenced].every(([path, value]) => sameData(value, readReferenced(path)))
  return isCurrent ? file : diskFile(file, file, file.hash, parseText(file, text, parser))
}

/** Also records the secrets in the text. */
export function parseText(
  { path, format }: ListedFile,
  text: string,
  { expansion, secrets }: Parser,
  { isStored = false } = {},
): ConfigContent {
  const content = readContent(path, text, format, expansion, { isStored })
  for (const key of keysIn(content.settings)) secrets.addKey(key)
  return content
}

function parseBytes(
  listed: ListedFile,
  metadata: Metadata,
  bytes: Uint8Array,
  previous: DiskFile | undefined,
  parser: Parser,
): DiskFile {
  const hash = digest('sha256', bytes)
  if (hash === previous?.hash) return diskFile(listed, metadata, hash, previous.content)
  const decoded = decodeFile(listed.path, bytes)
  const content = decoded.ok
    ? parseText(listed, decoded.text, parser)
    : unreadable(listed.path, '', decoded.diagnostics)
  return diskFile(listed, metadata, hash, content)
}

const diskFile = (
  { path, format }: ListedFile,
  { signature, isLink }: Metadata,
  hash: string,
  content: ConfigContent,
): DiskFile => ({ path, format, content, hash, signature, isLink })

/** Returns a file's signature, or that of the symbolic link itself if it cannot be followed. */
export const entrySignature = (path: string): string | undefined =>
  readSignature(path) ?? readSignature(path, fs.lstatSync)
