// The socket types of ZeroMQ, as machines without I/O.
// Spec: sockets.md.

import type { AnySocketType } from '../zmtp/mechanism.ts'
import { DealerPattern, PairPattern, PushPattern, RequestPattern } from './dealer-patterns.ts'
import { Pattern, type PatternHandlers, type PatternOptions } from './pattern.ts'
import { PublisherPattern, XPublisherPattern } from './publisher-patterns.ts'
import { ReplyPattern, RouterPattern, StreamPattern } from './router-patterns.ts'
import { SubscriberPattern, XSubscriberPattern } from './subscriber-patterns.ts'

/** The types of ZMTP, and STREAM, which speaks plain TCP. */
export type PatternType = AnySocketType | 'STREAM'

const PATTERNS: Readonly<Record<PatternType, typeof Pattern>> = {
  PAIR: PairPattern,
  PUB: PublisherPattern,
  SUB: SubscriberPattern,
  REQ: RequestPattern,
  REP: ReplyPattern,
  DEALER: DealerPattern,
  ROUTER: RouterPattern,
  PULL: Pattern,
  PUSH: PushPattern,
  XPUB: XPublisherPattern,
  XSUB: XSubscriberPattern,
  STREAM: StreamPattern,
}

/** The defaults of libzmq. */
export const PATTERN_OPTIONS: PatternOptions = {
  sendHighWaterMark: 1_000,
  receiveHighWaterMark: 1_000,
  conflate: false,
  correlate: false,
  handover: false,
  invertMatching: false,
  mandatory: false,
  noDrop: false,
  notify: true,
  probeRouter: false,
  relaxed: false,
  verbosity: null,
  welcomeMessage: null,
}

export function createPattern(
  type: PatternType,
  options: PatternOptions,
  handlers: PatternHandlers,
): Pattern {
  return new PATTERNS[type](options, handlers)
}
