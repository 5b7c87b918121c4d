import { systemdOutput } from './system-output.js'

/**
 * Returns the global name servers of systemd-resolved, as `ip` or `ip:port`, if its files route the domain to them.
 * @param config the files in the order in which they apply
 */
export function serversForDomain(config: string, domain: string): readonly string[] {
  const list = (key: string): readonly string[] =>
    [...config.matchAll(new RegExp(`^[ \\t]*${key}[ \\t]*=(.*)$`, 'gm'))].reduce<readonly string[]>(
      // Assignments add up, and an empty one resets the list.
      (all, [, value = '']) => (value.trim() === '' ? [] : [...all, ...value.trim().split(/\s+/)]),
      [],
    )
  const isRouted = list('Domains').some(one => one.replaceAll(/^~|\.$/g, '').toLowerCase() === domain)
  return isRouted ? list('DNS').map(server => server.replace(/[%#].*/, '')) : []
}

/** Returns resolved.conf and its drop-in files. Without systemd, the result contains no settings. */
export const readResolvedConfig = (): Promise<string> =>
  systemdOutput(['systemd-analyze', 'cat-config', 'systemd/resolved.conf'])
