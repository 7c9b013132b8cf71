// Lets variables of the environment replace the options of a node. They are the variables of the command's flags for the network.

import { UsageError } from '../errors.ts'
import {
  type Environment,
  parseList,
  readSwitch,
  readVariable,
  refuseStrayKey,
  TEXT_OPTIONS,
  type TextOption,
  withOption,
} from './flag-options.ts'
import type { LyreOptions } from './options.ts'
import { looksLikeKey } from './security/key-text.ts'
import { copyNodeOptions, resolveOptions } from './settings.ts'

/**
 * The options, with those replaced that a variable sets.
 * @param userKey the key that `lyre secure` has saved, if there is one.
 * @throws UsageError if an option is wrong, or a variable, which it names.
 */
export function withVariables(
  given: LyreOptions,
  variables: Environment,
  userKey: () => LyreOptions['networkKey'],
): LyreOptions {
  const take = <Value>(name: string, read: (text: string) => Value): Value | undefined => {
    const text = readVariable(variables, name)
    if (name !== TEXT_OPTIONS.key.variable && looksLikeKey(text ?? '')) {
      throw new UsageError(`the variable ${name} looks like a key: put keys into LYRE_KEY_FILE`)
    }
    try {
      return text === undefined ? undefined : read(text)
    } catch (error) {
      const { message } = error as Error
      throw new UsageError(`the variable ${name} has the value '${text}': ${message}`)
    }
  }
  const isOpen = take('LYRE_OPEN', parseSwitch)
  let options = copyNodeOptions(given)
  // An option such as `remember` may be invalid until a variable is applied, so a variable is blamed only for an error that it causes.
  let fault = faultOf(options)
  for (const row of Object.values<TextOption>(TEXT_OPTIONS)) {
    if (isOpen && (row === TEXT_OPTIONS.key || row === TEXT_OPTIONS.deviceKey)) continue
    const { variable, parse = parseSwitch, repeats } = row
    take(variable, (text) => {
      options = withOption(options, row, repeats ? parseList(text, parse) : parse(text))
      const before = fault
      fault = faultOf(options)
      if (fault !== undefined && before === undefined) throw fault
    })
  }
  if (isOpen) return options
  const networkKey = options.networkKey ?? userKey()
  if (networkKey === undefined) refuseStrayKey(variables)
  return { ...options, networkKey }
}

function faultOf(options: LyreOptions): Error | undefined {
  try {
    resolveOptions(options)
    return undefined
  } catch (error) {
    return error as Error
  }
}

function parseSwitch(text: string): boolean {
  const isOn = readSwitch(text)
  if (isOn !== undefined) return isOn
  throw new UsageError('It has to be 1 or 0.')
}
