// The output of a check names the server that wrote it, since that server may be the one that cannot reach the target.

export const checkedBy = (server: string, output: string): string =>
  `checked by ${server}${output === '' ? '' : `: ${output}`}`

export const notCheckedBy = (server: string, reason: string): string => `not checked by ${server}: ${reason}`

export const isResult = (output: string): boolean => output.startsWith('checked by ')

export const isNotChecked = (output: string): boolean => output.startsWith('not checked by ')

export const withoutServer = (output: string): string => output.replace(/^(not )?checked by [^:]*(: )?/, '')
