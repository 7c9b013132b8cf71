// The faults of the servers that programs reach with fetch().

import { type Kind, recurring } from './fault-kind.ts'
import type { FetchFault } from './fault-options.ts'
import { GAP } from './value-ranges.ts'

const WORDS: Readonly<Record<FetchFault, (who: string) => string>> = {
  outage: (who) => `${who} could reach no server`,
  delay: (who) => `the requests of ${who} were held up`,
  503: (who) => `servers answered ${who} with status 503`,
  lost: (who) => `the answers of servers to ${who} were lost`,
}

const PRESENT_WORDS: typeof WORDS = {
  outage: (who) => `No HTTP server can be reached by ${who}`,
  delay: (who) => `The HTTP requests of ${who} are held up`,
  503: (who) => `HTTP servers answer ${who} with status 503`,
  lost: (who) => `The answers of HTTP servers to ${who} are lost`,
}

export const FETCH_FAULTS = Object.keys(WORDS) as FetchFault[]

/** This fault hits all machines, because they share the uplink and the servers. */
export const fetch: Kind<'fetch'> = {
  limits: { fetches: FETCH_FAULTS, fetchGapMs: GAP },
  implies: () => ({ fetchGapMs: 10_000 }),
  storm: recurring('fetchGapMs', ({ faults: { fetches }, machines, random, at }) => {
    if (fetches.length === 0) return []
    const ms = random.between(1_000, random.pick([5_000, 15_000, 40_000]))
    // Shift the fault earlier, so that some runs have it from time 0, when programs fetch their
    // settings.
    const from = Math.max(0, at - random.below(ms))
    return [{ kind: 'fetch', at: from, ms, machines, how: random.pick(fetches) }]
  }),
  fields: {
    how: (value) =>
      FETCH_FAULTS.includes(value as FetchFault) ? undefined : `one of ${FETCH_FAULTS.join(', ')}`,
  },
  cause: (fault, { target }) => [target.disturbRequests?.(fault)],
  describe: ({ how }, { who, lasts }) => `${WORDS[how](who)} ${lasts}`,
  ofRequests: ({ how }, who) => PRESENT_WORDS[how](who),
  sparedBy: () => ['fetch'],
}
