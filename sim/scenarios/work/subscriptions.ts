// Compares the keys, groups and feeds that program files subscribe to with those that get any news.

import { type CallSite, captureSite } from '../../../src/base/call-site.ts'
import type { NamedKind } from '../../../src/base/work-observer.ts'
import { Lyre } from '../../../src/node/lyre.ts'
import type { ActionRecord, HistoryObserver } from '../../world/history.ts'
import { copyNameOf } from '../copy-names.ts'
import { beginsAtUser } from '../stack-traces.ts'
import { deepTrace } from './attempts.ts'
import type { Counts } from './counts.ts'
import type { Suspicion } from './types.ts'
import { mentionLeftOut, type WorkContext } from './work-context.ts'

/** Programs can compute any number of keys. */
const SUBSCRIPTIONS_MAX = 1_000

/** How a program gives news of each kind: the right that it needs, and the verb for it. */
const DEEDS = {
  key: { right: 'set', verb: 'sets' },
  group: { right: 'shout', verb: 'shouts to' },
  feed: { right: 'append', verb: 'appends to' },
} as const

interface Subscription {
  readonly kind: keyof typeof DEEDS
  readonly name: string
  readonly copyName: string
  /** Undefined if it is not judged. */
  readonly site: string | undefined
}

/** Observes a simulation. */
export class Subscriptions implements HistoryObserver {
  readonly #run: WorkContext
  readonly #counts: Counts
  readonly #subscriptions = new Map<string, Subscription>()
  /** Each name that a program has offered, after its kind. */
  readonly #served = new Set<string>()

  constructor(run: WorkContext, counts: Counts) {
    this.#run = run
    this.#counts = counts
  }

  get proofs(): string[] {
    return [...this.#served].slice(0, SUBSCRIPTIONS_MAX)
  }

  get suspicions(): Suspicion[] {
    return [...this.#subscriptions.values()].flatMap(
      ({ kind, name, copyName, site }): Suspicion[] => {
        const copy = this.#run.copyOf(copyName)
        const proof = `${kind} ${name}`
        if (copy === undefined || site === undefined || this.#served.has(proof)) return []
        // A member that listens to no shout has joined the group only to be found there.
        const listens = (lyre: Lyre): boolean => this.#counts.listens(copyName, lyre, 'shout')
        if (kind === 'group' && !copy.nodes.some(listens)) return []
        // A reader waits by design, and its writers may all be outside the simulation.
        if (kind === 'feed' && ![...this.#served].some((one) => one.startsWith('feed '))) return []

        const { program } = copy.settings
        const { right, verb } = DEEDS[kind]
        const leftOut = this.#run.findLeftOut({ right, name })
        const text = `${program} subscribes to the ${kind} ${name} at ${site}, which no simulated program ever ${verb}${mentionLeftOut(leftOut)}`
        return [
          {
            kind,
            program,
            site,
            text,
            count: 1,
            isEvident: true,
            isError: false,
            refutedBy: [proof],
          },
        ]
      },
    )
  }

  isOffered(kind: NamedKind, name: string): boolean {
    return this.#served.has(`${kind} ${name}`)
  }

  noteOffer(kind: NamedKind, name: string): void {
    this.#served.add(`${kind} ${name}`)
  }

  noteRead(copyName: string, kind: 'key' | 'feed', name: string): void {
    if (!name.includes('*')) this.#add(kind, name, copyName, deepTrace)
  }

  action({ node, action }: ActionRecord): void {
    if (action.type === 'value') this.noteOffer('key', action.key)
    else if (action.type === 'shout') this.noteOffer('group', action.group)
    else if (action.type === 'join')
      this.#add('group', action.group, copyNameOf(node), joiningTrace)
  }

  #add(kind: Subscription['kind'], name: string, copyName: string, trace: () => CallSite): void {
    const id = `${copyName} ${kind} ${name}`
    if (this.#subscriptions.has(id) || this.#subscriptions.size >= SUBSCRIPTIONS_MAX) return
    const site = this.#run.copyOf(copyName)?.siteIn?.(trace())
    this.#subscriptions.set(id, { kind, name, copyName, site })
  }
}

/** It is empty if a library has joined the group. */
function joiningTrace(): CallSite {
  const trace = captureSite(Lyre.prototype.join)
  return beginsAtUser(trace) ? trace : {}
}
