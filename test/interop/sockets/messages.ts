/** The messages of the tests, and how they are compared. */

import type { Test } from 'tap'
import { digest, pattern } from '../../support/octets.ts'
import type { Frames, RemoteSocket } from './remote.ts'

/**
 * It has an empty frame, the largest short frame, the smallest long one, and one that needs several
 * reads.
 */
export const MESSAGE: Frames = ['news', '', pattern(255), pattern(256), pattern(70_000), 'end']

export function assertFrames(t: Test, found: Frames, wanted: Frames, text: string): void {
  const show = (frame: Frames[number]) =>
    frame.length < 64 ? Buffer.from(frame).toString('latin1') : digest(Buffer.from(frame))
  t.same(found.map(show), wanted.map(show), text)
}

/**
 * Publishes probes until one arrives, because a PUB does not report subscriptions. All probes are
 * read when it resolves.
 */
export async function untilSubscribed(
  publisher: RemoteSocket,
  subscriber: RemoteSocket,
  topic: string,
): Promise<void> {
  let isWaiting = true
  const first = subscriber.receive().finally(() => {
    isWaiting = false
  })
  const probe = async () => {
    while (isWaiting) await publisher.send([topic, 'probe'])
  }
  await Promise.all([first, probe()])
  await publisher.send([topic, 'last'])
  while (String((await subscriber.receive())[1]) === 'probe');
}
