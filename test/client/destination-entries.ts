/** The response of `GET /v1/agent/dns/destinations/web` for ports of 127.0.0.1, in the order of their ranks. */
export const destinationEntries = (ports: readonly number[]) =>
  ports.map((Port, Rank) => ({ ID: `web-${Rank}`, Node: 'n1', Address: '127.0.0.1', Port, Weight: 1, Rank }))
