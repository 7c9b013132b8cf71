// Validates the values and the entries of maps that a tab writes.

import { isBytes, type Path } from '../../protocol/base/plain-data.ts'
import { checkJsonWrite } from '../../src/node/values/json-writes.ts'
import type { KeyValidators } from '../../src/node/values/key-validators.ts'
import { valueToJson } from './browser-lyre.ts'

/**
 * @param stored the value that an update() edits.
 * @returns the value without the fields that its validator strips.
 * @throws UsageError if it is invalid.
 */
export function checkWrite(
  validators: KeyValidators,
  key: string,
  given: unknown,
  stored?: unknown,
): unknown {
  const dates: Path[] = []
  const received = isBytes(Object(given))
    ? given
    : JSON.parse(JSON.stringify(valueToJson(given, dates)))
  return checkJsonWrite(validators, key, { given, received, dates, stored }).sent
}
