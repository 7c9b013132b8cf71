// Remembers which programs keep a node from their start. This has to be on the disk, because after
// a power cut in a trial, only the new version runs.

import { INSTALLATIONS } from '../../project/machine-paths.ts'
import type { Machine } from './machine.ts'
import type { ProgramRun } from './program-run.ts'
import { loadMsOf } from './rules.ts'

/** By unit, the milliseconds that its program has taken to start its node. */
export type KeptNodes = ReadonlyMap<string, number>

/** A missing or damaged file counts as empty, because the running programs fill it again. */
export function readKeptNodes(machine: Machine, app: string): KeptNodes {
  try {
    const entries = Object.entries<number>(JSON.parse(machine.read(pathOf(app)) ?? '{}'))
    return new Map(entries.filter(([, loadMs]) => Number.isFinite(loadMs)))
  } catch {
    return new Map()
  }
}

/** Writes only a change. It never rejects, because a full disk must not prevent a rollback. */
export async function saveKeptNodes(machine: Machine, app: string, kept: KeptNodes): Promise<void> {
  const textOf = (nodes: KeptNodes): string => `${JSON.stringify(Object.fromEntries(nodes))}\n`
  if (textOf(kept) === textOf(readKeptNodes(machine, app))) return
  const path = pathOf(app)
  await (kept.size === 0 ? machine.remove(path) : machine.write(path, textOf(kept))).catch(() => {})
}

/** What the runs show. A program that has crashed, loads or hangs keeps its `known` entry. */
export function learnKeptNodes(runs: readonly ProgramRun[], known: KeptNodes): KeptNodes {
  const kept = new Map(known)
  for (const run of runs) {
    const seen = run.observe()
    // A silent program may be waiting for an event, so its next version may be silent too.
    if (seen?.isSilent) kept.delete(run.unit)
    if (seen === undefined || (seen.nodes.length === 0 && !seen.hasEndedNode)) continue
    const loadMs = loadMsOf(seen)
    if (loadMs === undefined) kept.delete(run.unit)
    else kept.set(run.unit, loadMs)
  }
  return kept
}

function pathOf(app: string): string {
  return `${INSTALLATIONS}/${app}/kept-nodes.json`
}
