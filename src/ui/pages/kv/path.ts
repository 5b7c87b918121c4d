/** Encodes a key for an API path, preserving slashes. */
export const pathOf = (key: string): string => key.split('/').map(encodeURIComponent).join('/')
