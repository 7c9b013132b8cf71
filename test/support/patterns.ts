/**
 * Helpers for tests of the patterns of sockets. A message is written as its frames with `|` between
 * them.
 */

import type { PatternOptions } from '../../protocol/sockets/pattern.ts'
import type { Frames, Pipe } from '../../protocol/sockets/pipe.ts'
import { createPattern, PATTERN_OPTIONS, type PatternType } from '../../protocol/sockets/sockets.ts'

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'latin1'))
}

export function framesOf(text: string): Frames {
  return text.split('|').map(bytesOf)
}

export function textOf(frames: readonly Uint8Array[]): string {
  return frames.map((frame) => Buffer.from(frame).toString('latin1')).join('|')
}

/** A pattern with peers that the test plays. */
export function patternOf(type: PatternType, given: Partial<PatternOptions> = {}) {
  const options = { ...PATTERN_OPTIONS, ...given }
  const dismissed: Pipe[] = []
  const pattern = createPattern(type, options, {
    change: () => {},
    dismiss: (pipe) => dismissed.push(pipe),
  })

  /** @returns undefined if the pattern refuses the peer. */
  const tryPeer = (identity = '', pipe = pattern.attach()) => {
    if (pipe === undefined || !pattern.admit(pipe, bytesOf(identity))) return undefined
    const peer = {
      pipe,
      got: [] as string[],
      isBlocked: false,
      resumeCount: 0,
      say: (...texts: string[]) => {
        for (const text of texts) pattern.handleMessage(pipe, framesOf(text))
      },
      subscribe: (topic: string) =>
        pattern.handleSubscription(pipe, { type: 'subscribe', topic: bytesOf(topic) }),
      cancel: (topic: string) =>
        pattern.handleSubscription(pipe, { type: 'cancel', topic: bytesOf(topic) }),
      lose: () => {
        pipe.carrier = undefined
        pattern.handleLoss(pipe)
      },
    }

    pipe.carrier = {
      offer: (frames) => !peer.isBlocked && peer.got.push(textOf(frames)) > 0,
      subscribe: ({ type, topic }) => peer.got.push(`${type} ${textOf([topic])}`),
      resume: () => peer.resumeCount++,
    }
    pattern.greet(pipe)
    pipe.flush()
    return peer
  }

  return {
    pattern,
    options,
    dismissed,
    tryPeer,
    peer: (identity?: string, pipe?: Pipe) => tryPeer(identity, pipe)!,
    send: (...texts: string[]) => texts.map((text) => pattern.send(framesOf(text))).join(' '),
    receiveAll(): string[] {
      const texts: string[] = []
      for (let frames = pattern.receive(); frames; frames = pattern.receive()) {
        texts.push(textOf(frames))
      }
      return texts
    },
  }
}
