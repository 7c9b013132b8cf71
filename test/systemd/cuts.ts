/** Judges the disks that power cuts during `lyre install` would leave. */

import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import type { Test } from 'tap'
import { succeed, write } from '../package/project.ts'
import type { Laptop } from './laptop.ts'

/** The digest of each part of an installation, or `none`. */
type Parts = Readonly<Record<string, string>>

const CUT_COUNT = 20
const EXAMINE = fileURLToPath(new URL('./examine-disk', import.meta.url))
/** The services start as soon as there is a generation, and then need these. */
const NEEDED = ['application', 'service', 'updates', 'key']

/**
 * @param disks from before a successful `lyre install` until its end. The laptop still has that
 *   project.
 */
export async function checkCuts(t: Test, laptop: Laptop, disks: readonly string[]): Promise<void> {
  // The disk gets the project read-only, and it is built already. A project file with another name
  // would have its own group.
  const built = laptop.read('lyre.jsonc').replace('"build": "tsc",', '"group": "FLEET",')
  write(laptop.project, { 'built.jsonc': built })
  const examine = async (index: number): Promise<Parts[]> => {
    const text = await succeed(laptop.home, EXAMINE, [disks.at(index) as string, laptop.home])
    return text.trim().split('\n\n').map(partsOf)
  }
  const [before] = await examine(0)
  const [after] = await examine(-1)
  t.notOk(Object.values(after).includes('none'), 'all is on the disk when the command ends')
  t.not(after.application, before.application, 'the application has changed')
  t.ok(disks.length >= CUT_COUNT + 2, `there are enough moments to choose from: ${disks.length}`)

  const faultsOf = (found: Parts): string[] =>
    Object.entries(found).flatMap(([part, digest]) => {
      if (digest !== before[part] && digest !== after[part]) return `${part} is damaged`
      const isNeeded = found.generation !== 'none' && NEEDED.includes(part)
      return isNeeded && digest === 'none' ? `${part} is missing` : []
    })
  const seen = new Map([
    [0, before],
    [disks.length - 1, after],
  ])
  for (let cut = 1; cut <= CUT_COUNT; cut++) {
    const index = chooseMoment(seen)
    const [found, finished] = await examine(index)
    seen.set(index, found)
    const changed = Object.keys(found).filter((part) => found[part] !== before[part])
    const title = `cut ${cut} at moment ${index} (new: ${changed.join(', ') || 'nothing'})`
    t.same(faultsOf(found), [], `${title} leaves each part old or new`)
    t.same(finished, after, 'and the next run finishes the installation')
  }
}

/**
 * The middle of the widest gap between the moments so far. Gaps in which a part changes count more,
 * because faults hide there.
 */
function chooseMoment(seen: ReadonlyMap<number, Parts>): number {
  const moments = [...seen.keys()].sort((one, other) => one - other)
  const gaps = moments.slice(1).map((to, index) => {
    const from = moments[index] as number
    const weight = isDeepStrictEqual(seen.get(from), seen.get(to)) ? 1 : 20
    return { middle: Math.floor((from + to) / 2), size: (to - from - 1) * weight }
  })
  return gaps.reduce((widest, gap) => (gap.size > widest.size ? gap : widest)).middle
}

function partsOf(lines: string): Parts {
  return Object.fromEntries(lines.split('\n').map((line) => line.split(' ')))
}
