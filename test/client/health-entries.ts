/** The response of `GET /v1/health/service/web` for ports of 127.0.0.1, in order of priority. */
export const healthEntries = (ports: readonly number[]) =>
  ports.map((Port, index) => ({
    Node: { Node: 'n1', Address: '127.0.0.1' },
    Service: { ID: `web-${index}`, Service: 'web', Address: '', Port, Priority: index },
    Checks: [],
  }))
