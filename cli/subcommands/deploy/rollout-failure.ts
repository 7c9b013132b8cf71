// Explains a failed deploy: what the programs printed, and how all machines get one version again.

import { sanitize } from '../../../src/base/wording.ts'
import type { Rollout } from '../../../src/libraries/files/index.ts'
import { listOf } from '../files/formatting.ts'

/** Moves the output of programs from the message to lines of its own. Equal output appears once. */
export function describeFailure(
  rollout: Rollout,
  message = '',
): {
  why: string
  lines: string[]
} {
  let why = message
  const blocks = new Map<string, string[]>()
  for (const { peer, reason, reasonParts } of rollout.machines) {
    if (reasonParts === undefined) continue
    const { summary, outputs } = reasonParts
    why = why.replace(`${peer.name}: ${reason}`, () => `${peer.name}: ${summary}`)
    for (const [index, output] of outputs.entries()) {
      const title = `${peer.name} printed${index > 0 ? ' after going back' : ''}:`
      const key = output.join('\n')
      if (!blocks.has(key)) blocks.set(key, [title, ...output.map((line) => `  ${line}`)])
    }
  }
  return { why, lines: [...blocks.values()].flat().map((line) => sanitize(line)) }
}

/**
 * Says that an unfinished rollout has left the machines on different versions, if it has.
 * @param backCommand undefined if the rollout was itself a rollback.
 */
export function describeSplit(
  { id, stage, machines }: Rollout,
  backCommand: string | undefined,
): string[] {
  const ahead = machines.filter(({ version }) => version === id).map(({ peer }) => peer.name)
  const hasOthers = machines.some(({ version }) => version !== undefined && version !== id)
  if (stage === 'open' || ahead.length === 0 || !hasOthers) return []
  return [
    `The machines run different versions: the ${backCommand ? 'new' : 'restored'} one stays on ${listOf(ahead)}.`,
    `Deploy a version that works on all${backCommand ? `, or go back with: ${backCommand}` : '.'}`,
  ]
}
