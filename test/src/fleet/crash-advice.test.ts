/** The advice that install and deploy add to the output of a crashed program. */

import t from 'tap'
import { withCrashAdvice } from '../../../src/fleet/systemd/crash-advice.ts'

t.test(
  'a refused file gets advice about data, but a refused device or port does not',
  async (t) => {
    t.match(
      withCrashAdvice('it ended', "Error: EACCES: permission denied, open 'log.csv'"),
      '"data"',
    )
    t.match(
      withCrashAdvice('it ended', "Error: EROFS: read-only file system, mkdir '/home/pi/a'"),
      '"data" or "writable"',
    )
    t.equal(
      withCrashAdvice('it ended', "Error: EACCES: permission denied, open '/dev/mem'"),
      'it ended',
    )
    t.equal(
      withCrashAdvice('it ended', 'Error: listen EACCES: permission denied 0.0.0.0:80'),
      'it ended',
    )
  },
)
