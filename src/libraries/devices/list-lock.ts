// A lock that serializes changes of the list among the programs of one machine, so that each change
// builds on the one before.

import { pause } from '../../base/abort-signals.ts'
import { UsageError } from '../../errors.ts'
import type { OwnDevice } from '../../node/devices/own-device.ts'
import type { Lyre } from '../../node/lyre.ts'
import { refuseBorrowed } from '../../node/security/borrowed-keys.ts'
import type { SpreadOptions } from './list-propagation.ts'

/** How long to wait for the lock. Each change holds it for two disk syncs. */
const WAIT_MS = 60_000
const RETRY_MS_MAX = 200

/**
 * Calls `change` while this process has the lock of the list: at once, if that is free.
 * @throws UsageError if it stays taken, or if the list is another user's; the reason of the signal.
 */
export async function withListLock(
  lyre: Lyre,
  device: OwnDevice,
  { signal = new AbortController().signal }: SpreadOptions,
  change: () => void,
): Promise<void> {
  const { clock, host } = lyre
  const { path } = device.folder
  refuseBorrowed(path)
  const lateAt = clock.now() + WAIT_MS

  const claim = (): (() => void) | undefined => {
    try {
      return host.storage.folder(path).claim()
    } catch (error) {
      // Wait only if another program holds the lock. After a disk error, go on unlocked, so that
      // saving the change reports the cause.
      return error instanceof UsageError && error.cause === undefined ? undefined : () => {}
    }
  }

  let release = claim()
  while (release === undefined) {
    if (clock.now() >= lateAt) {
      throw new UsageError(
        `another program has changed ${path} for a minute: end it, and try again`,
      )
    }
    await pause(clock, RETRY_MS_MAX * lyre.random(), signal)
    signal.throwIfAborted()
    release = claim()
  }

  try {
    change()
  } finally {
    release()
  }
}
