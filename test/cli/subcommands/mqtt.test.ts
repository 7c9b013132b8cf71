/** The flags of `lyre mqtt`. test/mqtt/ runs it with a broker. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { lyre } from '../../support/command.ts'

const PEM = '-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n'
const HOUSE = 'mqtt://127.0.0.1:1 --site house'
const TLS = 'mqtts://127.0.0.1:1 --site house'

t.test('a wrong use ends with 2, and names the flag', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const folder = t.testdir({ pem: PEM, text: 'hello' })
  for (const [line, message] of [
    ['mqtt://127.0.0.1:1', /--site house/],
    ['127.0.0.1:1 --site house', /the URL has to be mqtt:\/\//],
    [`${HOUSE} --value a*b`, /--value has to .*"a\*b"/],
    [`${HOUSE} --call lamp`, /--call has to .*lamp\.set/],
    [`${HOUSE} --device tele/#`, /--device has to .*\+/],
    [`${HOUSE} --device-offline a/b`, /--device-offline has a\/b without \{node\}/],
    [`${HOUSE} --device-command a/+/b`, /--device-command needs devices/],
    [`${HOUSE} --device-command a/+/b --device-command c/+/b`, /--device-command .* the method b/],
    [`${HOUSE} --device-ignore a/{name}`, /--device-ignore has to .*"a\/\{name\}": a whole/],
    [`${HOUSE} --device-timeout 0s`, /--device-timeout has to/],
    [`${HOUSE} --link house`, /--link has to .*other sites/],
    [`${HOUSE} --ca FOLDER/pem`, /--ca needs TLS/],
    [`${TLS} --ca FOLDER/none`, /the file of --ca cannot be read/],
    [`${TLS} --ca FOLDER/text`, /--ca has to .*PEM/],
    [`${TLS} --cert FOLDER/pem`, /--cert and --cert-key need each other/],
  ] as const) {
    const args = line.split(' ').map((word) => word.replace('FOLDER', folder))
    t.match(await lyre(['mqtt', ...args], { simulation }), { code: 2, errors: message }, line)
  }

  const variables = { LYRE_MQTT_SITE: 'house', LYRE_MQTT_CALL: 'lamp.set,fan' }
  const { errors } = await lyre(['mqtt', 'mqtt://127.0.0.1:1'], { simulation, variables })
  t.match(errors, 'not "fan"')
})

t.test('no output repeats a password, wherever it was put', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  for (const [line, variables] of [
    [`mqtt ${HOUSE} --password hunter2`, {}],
    [`mqtt ${HOUSE} --password=hunter2`, {}],
    [`mqtt ${HOUSE} hunter2`, { LYRE_MQTT_PASSWORD: 'hunter2' }],
    [`mqtt ${TLS} --json`, { LYRE_MQTT_CERT_KEY: PEM }],
    ['mqtt mqtt://ada:hunter2#/@127.0.0.1:1 --site house', {}],
    [`mqtt ${HOUSE} mqtt://ada:hunter2@127.0.0.1:1`, {}],
    [`mqtt ${HOUSE} --url=mqtt://ada:hunter2@127.0.0.1:1`, {}],
    [`mqtt ${HOUSE} ada:hunter2@127.0.0.1:1`, {}],
    ['mqtt://ada:hunter2@127.0.0.1:1', {}],
  ] as const) {
    const { code, text, errors } = await lyre(line.split(' '), { simulation, variables })
    t.equal(code, 2, line)
    t.notMatch(text + errors, 'hunter2', line)
  }
  const { text } = await lyre(['mqtt', '--help'], { variables: { LYRE_MQTT_PASSWORD: 'hunter2' } })
  t.match(text, 'LYRE_MQTT_PASSWORD')
  t.notMatch(text, 'hunter2')
})
