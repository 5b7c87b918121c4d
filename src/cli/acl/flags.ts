import { boolFlag, stringFlag, type FlagSpec } from '../../lib/process/flags.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { formatFlag } from '../output/format.js'
import { metaFlag } from './format-fields.js'

/** Connection flags shared by all ACL commands. */
export const agentFlags: readonly FlagSpec[] = [...clientFlags, ...serverFlags, ...tenancyFlags]

export const objectFlags: readonly FlagSpec[] = [metaFlag, formatFlag, ...agentFlags]

export const tokenIdFlag = stringFlag('id', 'ID', 'accessor ID of the token, a unique prefix, or "anonymous"', {
  aliases: ['accessor-id'],
  rejectsSecond: true,
})

export const noMergeFlag = boolFlag('no-merge', 'clear the fields that are not specified')

export const idFlag = (noun: string): FlagSpec =>
  stringFlag('id', 'ID', `ID of the ${noun}, or a unique prefix`, { rejectsSecond: true })

export const nameFlag = (noun: string): FlagSpec =>
  stringFlag('name', 'NAME', `name of the ${noun}`, { rejectsSecond: true })
