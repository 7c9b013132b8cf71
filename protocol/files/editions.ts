// What a node has learnt about versions from all their holders. Lineage and stage only grow, so the order of the news is irrelevant.
// Spec: releases.md.

import { RecentMap } from '../base/recent-map.ts'
import type { OfferValue } from './files.ts'
import { type Edition, joinLineages } from './lineage.ts'
import type { Stop } from './machines.ts'
import { laterOf, type Release } from './releases.ts'

const KNOWN_MAX = 1_024

/** An edition, with the facts of its deploy if it has one. */
export interface ReleasedEdition extends Edition {
  readonly release?: Release | undefined
}

type Facts = Omit<ReleasedEdition, 'id' | 'plain'>

/** The versions that one node has heard of. Keys are those of the offers. */
export class Editions {
  readonly #facts = new RecentMap<string, Facts>(KNOWN_MAX)
  /** By their mark. */
  readonly #stops = new RecentMap<string, Stop>(KNOWN_MAX)

  /** A holder has described a version. */
  learn(key: string, edition: ReleasedEdition): void {
    const { at, replaces, release } = this.complete(key, edition)
    this.#facts.set(nameOf(key, edition), { at, replaces, release })
  }

  /** A machine has said that a release has failed there (releases.md 3.4). */
  stop(stop: Stop): void {
    this.#stops.set(stop.mark, stop)
  }

  /** The version with all that is known about it. */
  complete<Given extends ReleasedEdition>(key: string, given: Given): Given {
    const known = this.#facts.get(nameOf(key, given))
    const { replaces, release } = given
    const stop = release && this.#stops.get(release.mark)
    const stopped = stop && ({ ...release, stage: 'stopped', reason: stop.reason } as const)
    return {
      ...given,
      at: Math.max(given.at, known?.at ?? 0),
      ...(replaces && known?.replaces && { replaces: joinLineages([replaces, known.replaces]) }),
      ...(release && { release: laterOf(laterOf(release, known?.release), stopped) }),
    }
  }

  /** Completes what peers say. It leaves out what an earlier Lyre passes on, if that is known better (releases.md 3.5). */
  versionsIn(key: string, said: readonly OfferValue[]): OfferValue[] {
    const all = said.map((value) => this.complete(key, value))
    if (all.every(({ replaces }) => replaces !== undefined)) return all
    const better: Edition[] = [...all.filter(({ replaces }) => replaces), ...this.#stops.values()]
    const isKnown = (value: OfferValue): boolean =>
      better.some((one) => isSameContent(one, value) && one.at >= value.at)
    return all.filter((value) => value.replaces !== undefined || !isKnown(value))
  }
}

/** Whether two versions have the same id, or one is the plain version of the other. */
export function isSameContent(one: Edition, other: Edition): boolean {
  return one.id === other.id || one.plain?.id === other.id || one.id === other.plain?.id
}

function nameOf(key: string, { id, replaces, release }: ReleasedEdition): string {
  return `${id} ${release?.mark ?? (replaces === undefined ? 'earlier' : 'shared')} ${key}`
}
