/** `client.fetch` found no healthy instance, or got no response. The message never includes the URL's path or query. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError'
}
