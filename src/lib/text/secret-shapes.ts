import { uuidPattern } from './uuid.js'

/** 16 or 32 bytes in base64. */
const encryptionKey = /(?<![a-z\d+/])(?:[a-z\d+/]{22}==|[a-z\d+/]{43}=)(?![a-z\d+/=])/

/** Matches the UUIDs, which most tokens are, and the encryption keys in a text. */
export const secretShapes = new RegExp(`${uuidPattern.source}|${encryptionKey.source}`, 'gi')

/** Whether the whole text has the shape of a token or an encryption key. */
export const hasSecretShape = (text: string): boolean => text !== '' && text.replace(secretShapes, '') === ''
