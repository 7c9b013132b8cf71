/** The connections to the machines of an install. */

import { getEventListeners } from 'node:events'
import { writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import t from 'tap'
import { connect } from '../../../src/fleet/laptop/ssh.ts'
import { newFolder } from '../../support/folders.ts'
import { NEEDS_MODES } from '../../support/platform.ts'

t.test(
  'twelve connections add no listener to their signal, and an abort ends them all',
  NEEDS_MODES,
  async (t) => {
    const folder = newFolder(t)
    writeFileSync(join(folder, 'ssh'), '#!/bin/sh\nexec cat 3>&1 > /dev/null\n', { mode: 0o755 })
    const controller = new AbortController()
    const options = {
      app: 'shop',
      pack: new Uint8Array(),
      variables: { PATH: folder + delimiter + process.env.PATH },
      signal: controller.signal,
      askPassword: async () => '',
    }
    const connections = Array.from({ length: 12 }, (_, index) => connect(`pi-${index}`, options))
    t.equal(getEventListeners(controller.signal, 'abort').length, 0)

    controller.abort()
    await Promise.all(connections.map((one) => t.rejects(one, { name: 'AbortError' })))
  },
)
