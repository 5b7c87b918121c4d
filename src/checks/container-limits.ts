// Limits for the checks that a container declares, since it also controls their responses.

/** Checks of one container that run at once. They do not delay other checks. */
export const containerConcurrency = 16
export const containerHeaderBytes = 64 * 1024
/** A health response has two bytes. */
export const containerMessageBytes = 128
/** What the output may hold in addition to `output_max_size`, such as the URL and the status line. */
export const containerExtraOutputBytes = 1024
