// Orders moves so that a machine gives up a program only after its receiver has passed.

import type { ProjectProgram } from '../../project/model.ts'
import type { Move } from './moves.ts'

/** One installation of a machine. */
export interface Step {
  /** The programs that it takes over from other machines. */
  readonly moves: readonly Move[]
  /** The programs that it keeps until a later step, because their receivers come after it. */
  readonly kept: readonly ProjectProgram[]
}

/** Receivers come first. If moves form a circle, as in a swap, one machine takes two steps. */
export function planSteps<Item extends { readonly machine: { readonly name: string } }>(
  items: readonly Item[],
  moves: readonly Move[],
): (Item & Step)[] {
  let pending = moves
  const incoming = ({ machine }: Item): Move[] => pending.filter(({ to }) => to === machine.name)
  const outgoing = ({ machine }: Item): Move[] =>
    pending.filter(({ from }) => from === machine.name)

  const steps: (Item & Step)[] = []
  const unfinished = new Set(items)
  for (;;) {
    const receivers = items.filter((item) => incoming(item).length > 0)
    const next = receivers.find((item) => outgoing(item).length === 0) ?? receivers[0]
    if (next === undefined) break

    const kept = new Map(outgoing(next).map(({ program }) => [program.name, program]))
    steps.push({ ...next, moves: incoming(next), kept: [...kept.values()] })
    if (kept.size === 0) unfinished.delete(next)
    pending = pending.filter(({ to }) => to !== next.machine.name)
  }
  return [...steps, ...[...unfinished].map((item) => ({ ...item, moves: [], kept: [] }))]
}
