/** The KV flags value that identifies semaphore keys to all Consul tools. */
export const semaphoreFlags = 16210313421097356768n
