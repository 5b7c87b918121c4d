/** Name of the event that announces a remote execution job to agents. */
export const jobEvent = '_rexec'

/** Location of a remote execution job: the key `<prefix>/<session>/job`. The job ends with the session. */
export interface JobLocation {
  readonly prefix: string
  readonly session: string
}
