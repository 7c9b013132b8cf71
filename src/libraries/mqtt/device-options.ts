// Checks the options that list the topics of devices.

import { filterOf } from '../../../protocol/mqtt/device-patterns.ts'
import {
  type DeviceRule,
  parseCommandRule,
  parseIgnoreRule,
  parseOfflineRule,
  parseValuesRule,
  rulesBehind,
} from '../../../protocol/mqtt/device-rules.ts'
import { UsageError } from '../kit.ts'
import type { MqttBridgeOptions } from './types.ts'

/**
 * For each option that lists device topics: its name, the syntax of its entries, and their parser.
 */
const LISTS = [
  ['devices', 'topic filters with a + or {node}, such as tele/+/SENSOR', parseValuesRule],
  ['deviceOffline', 'topics such as {node}/online=false', parseOfflineRule],
  ['deviceCommands', 'topics such as cmnd/{node}/POWER', parseCommandRule],
  ['deviceIgnore', 'topic filters such as zigbee2mqtt/bridge/#', parseIgnoreRule],
] as const

/**
 * The entries of all lists.
 * @throws UsageError if one is wrong.
 */
export function checkDevices(options: MqttBridgeOptions): DeviceRule[] {
  const rules: DeviceRule[] = []
  for (const [name, form, parse] of LISTS) {
    const items: unknown = options[name] ?? []
    if (!Array.isArray(items)) throw new UsageError(`${name} has to be a list of ${form}`)
    for (const item of new Set<unknown>(items)) {
      try {
        if (typeof item !== 'string' || item === '') throw new SyntaxError('it is no topic')
        add(rules, parse(item))
      } catch (error) {
        const { message } = error as SyntaxError
        throw new UsageError(`${name} has to list ${form}, not "${String(item)}": ${message}`)
      }
    }
  }

  const readers = rules.filter(({ role }) => role === 'values' || role === 'offline')
  for (const rule of rules) {
    if (rule.role === 'gateway' && rulesBehind(rules, rule).length === 0) {
      throw new UsageError(
        `deviceOffline has ${filterOf(rule.levels)} without {node}, but no topic of a device begins like it`,
      )
    }
    if (rule.role === 'command' && readers.length === 0) {
      throw new UsageError('deviceCommands needs devices to switch: list their topics (--device)')
    }
  }

  return rules
}

/** @throws SyntaxError if the rule conflicts with an earlier one. */
function add(rules: DeviceRule[], rule: DeviceRule): void {
  for (const [index, other] of rules.entries()) {
    if (rule.role === 'command' && other.role === 'command' && other.method === rule.method) {
      throw new SyntaxError(`another one is the method ${rule.method}, so end it with = and a name`)
    }
    const isRepeated = JSON.stringify(other.levels) === JSON.stringify(rule.levels)
    if (isRepeated && 'words' in rule && 'words' in other) {
      rules[index] = { ...other, words: [...other.words, ...rule.words] }
      return
    }
  }
  rules.push(rule)
}
