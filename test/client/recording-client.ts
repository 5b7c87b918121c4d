import { Client } from '../../client/src/index.js'

/** A client for a port of 127.0.0.1, and the messages of its warnings. */
export function recordingClient(port: number): { client: Client; warnings: string[] } {
  const warnings: string[] = []
  const client = new Client({
    address: `127.0.0.1:${port}`,
    onWarning: ({ message }) => {
      warnings.push(message)
    },
  })
  return { client, warnings }
}
