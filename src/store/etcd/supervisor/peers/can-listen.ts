import net from 'node:net'
import { bareHost, portOf } from '../../../../lib/http/http-url.js'
import { isWildcard, listenTcp } from '../../../../lib/net/listen.js'

/*
 * Tests whether addresses are available for etcd's peer port by briefly listening on them.
 */

/**
 * Returns the URLs in `others` that this machine can listen on in addition to `first`, an `ip:port`. Omits duplicates
 * and addresses that are not local or are in use.
 */
export async function listenableUrls(first: string, others: readonly string[]): Promise<readonly string[]> {
  const servers: net.Server[] = []
  const free: string[] = []
  const firstServer = await listen(`http://${first}`)
  if (firstServer !== undefined) servers.push(firstServer)
  for (const url of others) {
    const server = await listen(url)
    if (server === undefined) continue
    servers.push(server)
    free.push(url)
  }
  await Promise.all(servers.map(server => new Promise(resolve => server.close(resolve))))
  return free
}

/** Whether this machine can listen on an `ip:port`. */
export async function isListenable(address: string): Promise<boolean> {
  const server = await listen(`http://${address}`)
  if (server !== undefined) await new Promise(resolve => server.close(resolve))
  return server !== undefined
}

async function listen(text: string): Promise<net.Server | undefined> {
  const url = new URL(text)
  const host = bareHost(url)
  const server = net.createServer()
  // etcd listens on both families for either wildcard.
  return listenTcp(server, isWildcard(host) ? '::' : host, portOf({ url })).then(
    () => server,
    () => undefined,
  )
}
