/**
 * Inputs that once failed: a datagram for `beacon`, a message as ZMTP frames for `zre`, a frame for
 * `gossip`, frames for `frames`, a stream from its greeting on for `zmtp` and `node`. Failures of
 * `harmony` become tests in test/protocol/. Seeds are no regression tests, because their draws
 * change with the fuzzer.
 */

export type Regression = {
  readonly target: 'beacon' | 'zre' | 'frames' | 'zmtp' | 'node' | 'gossip'
  /** What went wrong. */
  readonly about: string
  readonly hex: string
}

export const REGRESSIONS: readonly Regression[] = []
