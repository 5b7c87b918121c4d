/** Whether a path with this key would be normalized to another key, as `a//b` or `a/./b` would be. */
export const isNormalizedAway = (key: string): boolean => /^\/|\/\/|(?:^|\/)\.\.?(?:\/|$)/.test(key)

/** Encodes a key for an API path. Slashes are preserved where that is safe, since some proxies reject `%2F`. */
export const pathOf = (key: string): string =>
  isNormalizedAway(key)
    ? encodeURIComponent(key).replaceAll('.', '%2E')
    : key.split('/').map(encodeURIComponent).join('/')

/** Returns the folder that lists a key, or the folder in which a prefix is searched. */
export const folderOf = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1)
