/** What `lyre web` pulls over the network for the views of a real browser. */

import t from 'tap'
import { openBrowser, shows } from '../support/browser.ts'
import { startCommand } from '../support/command.ts'
import { createNodes, freePort } from '../support/nodes.ts'

t.test("lyre web gets a camera's pictures only while a tab shows them", async (t) => {
  const beaconPort = await freePort()
  const [camera] = await createNodes(t, ['camera'], { beaconPort })
  camera.lyre.join('CAMERA')
  camera.lyre.set('exposure', 3, { group: 'CAMERA' })
  const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const web = startCommand(t, ['web', '--name', 'web', '--listen', '0', '--json', ...flags])
  const page = await (await openBrowser(t)).open(JSON.parse(await web.next('"web"')).url)
  const button = (name) => page.getByRole('button', { name, exact: true })
  await camera.next('join', 'web')
  await shows(page, 'Overview', 'exposure')

  void camera.lyre.every(200, () => camera.lyre.shout('CAMERA', new Uint8Array(20_000)))
  t.match(await camera.next('leave', 'web'), { group: 'CAMERA' })
  await shows(page, 'Overview', 'Values and files for CAMERA are missing')
  await button('Values').click()
  await shows(page, 'Values', 'Values and files for CAMERA are missing')

  await button('Events').click()
  await shows(page, 'Values', 'exposure')
  await shows(page, 'Events', 'camera to CAMERA 20000 bytes')
  await button('Events').click()
  t.match(await camera.next('leave', 'web'), { group: 'CAMERA' })
})
