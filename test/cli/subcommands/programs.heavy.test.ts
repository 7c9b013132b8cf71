/** `lyre output` with the process of an installed updater. */

import { chmodSync } from 'node:fs'
import t from 'tap'
import { lyre, network, startCommand } from '../../support/command.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const JOURNALCTL = `#!/bin/sh
printf '{"MESSAGE":"%s","__REALTIME_TIMESTAMP":"0"}\\n' "$1"
echo 'Bad message' >&2
exit 1
`

t.test(
  'the updater serves the journal of a unit, and reports its failure',
  NEEDS_PROC,
  async (t) => {
    const current = { 'settings.json': '{"main":["main.js"],"programs":[{"name":"door"}]}' }
    const root = t.testdir({
      opt: { lyre: { '.install': { shop: { current } } } },
      bin: { journalctl: JOURNALCTL },
    })
    chmodSync(`${root}/bin/journalctl`, 0o755)
    const variables = { LYRE_KEY_FILE: `${root}/network.key`, PATH: `${root}/bin` }
    await lyre(['secure'], { variables })

    const flags = await network()
    const folders = ['--to', root, '--installation', `${root}/opt/lyre/.install/shop/current`]
    const fetch = ['fetch', 'shop', '--group=FLEET', '--name=pi', '--watch', ...folders, ...flags]
    await startCommand(t, fetch, [], variables).next('waiting for files')

    t.match(await lyre(['output', 'pi', '--wait=1m', ...flags], { variables }), {
      code: 1,
      text: /pi\/shop@door: --unit=shop@door.service$/,
      errors: /journalctl has failed: Bad message/,
    })
  },
)
