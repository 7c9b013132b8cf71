/** The advice that install and deploy add to the output of a crashed program. */

import t from 'tap'
import { adviceForCrash } from '../../../src/fleet/systemd/crash-advice.ts'

t.test(
  'a refused file gets advice about data, but a refused device or port does not',
  async (t) => {
    t.match(adviceForCrash("Error: EACCES: permission denied, open 'log.csv'"), '"data"')
    t.match(adviceForCrash("Error: EROFS: read-only file system, mkdir '/home/pi/a'"), '"data"')
    t.equal(adviceForCrash("Error: EACCES: permission denied, open '/dev/mem'"), '')
    t.equal(adviceForCrash('Error: listen EACCES: permission denied 0.0.0.0:80'), '')
  },
)
