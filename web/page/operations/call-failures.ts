// Says why a call has no answer, in words for staff.

import type { CallError } from '../../../src/libraries/services/errors.ts'
import { UNANSWERED, UNSENT } from '../../shared/operations.ts'
import { SERVER } from '../outcomes.ts'
import { label } from '../text-formatting.ts'

/**
 * Reads fields and not classes, because the errors come from another script.
 * @param machine the name of the machine that was called.
 * @returns undefined if the machine has answered, even with an error.
 */
export function whyUnanswered(error: Error, machine: string): string | undefined {
  const { name, code, peer } = error as CallError
  const who = label(machine)
  // A handler's error can have any code, but it also has a peer.
  if (code === UNSENT && peer === undefined) return `${who} did not answer. Nothing was switched.`
  if (code === UNANSWERED && peer === undefined)
    return `${who} did not answer. It may have acted or not.`
  if ((name as string) === 'NetworkError')
    return `The connection to the server was lost. ${who} may have acted or not.`
  return undefined
}

/**
 * Whose absence has caused an error: that of the server, or else that of the node that was asked.
 * Undefined if the node has answered.
 */
export function absentOf(error: Error, node: string): string | undefined {
  if (error.name === 'NetworkError') return SERVER
  return whyUnanswered(error, node) === undefined ? undefined : node
}
