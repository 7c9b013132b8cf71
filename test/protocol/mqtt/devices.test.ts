import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { decodeReport, deviceOf } from '../../../protocol/mqtt/devices.ts'

const read = (topic: string, payload: string) => decodeReport(topic, utf8(payload))

t.test('the first + of the filter names the device (devices.md 1.1)', async (t) => {
  t.equal(deviceOf('tele/+/SENSOR', 'tele/plug/SENSOR'), 'plug')
  t.equal(deviceOf('+/sensor/+/state', 'attic/sensor/humidity/state'), 'attic')
  t.equal(deviceOf('zigbee2mqtt/+', 'zigbee2mqtt/Küche 100%'), 'Küche 100%')
  t.throws(() => deviceOf('tele/+/SENSOR', 'tele//SENSOR'), /names the device is empty/)
})

t.test('the fields of an object become values, also nested ones (devices.md 1.2)', async (t) => {
  const payload = '{"Time":"2024-05-01T10:00:00","ENERGY":{"Power":45},"TempUnit":null}'
  t.strictSame(read('tele/plug/SENSOR', payload), {
    type: 'values',
    values: [
      ['Time', '2024-05-01T10:00:00'],
      ['ENERGY', { Power: 45 }],
      ['TempUnit', null],
    ],
  })
  t.strictSame(read('z/lamp', '{"state":"ON"}').values, [['state', 'ON']])
  t.strictSame(read('z/lamp', '{"state":"offline","a":1}').type, 'values')
})

t.test('another payload is one value, named by the last level (devices.md 1.2)', async (t) => {
  const payloads = { '21.50': 21.5, true: true, ON: 'ON', '007': '007', '[1]': [1], '[x': '[x' }
  for (const [payload, value] of Object.entries(payloads)) {
    t.strictSame(read('stat/plug/POWER', payload), { type: 'values', values: [['POWER', value]] })
  }
  const bytes = Uint8Array.of(0xff, 0xd8, 0)
  t.strictSame(decodeReport('cam/door/image/', bytes).values, [['image', bytes]])
})

t.test('a broken object is refused (devices.md 1.2)', async (t) => {
  t.throws(() => read('tele/plug/SENSOR', ' {"DHT11":{"Temperature":nan}}'), /it is no JSON/)
})

t.test('online and offline tell whether a device is there (devices.md 1.3, 1.4)', async (t) => {
  t.strictSame(read('tele/plug/LWT', 'Online'), { type: 'online', values: [['LWT', 'Online']] })
  t.equal(read('tele/plug/LWT', 'Offline').type, 'offline')
  t.strictSame(read('z/lamp/availability', '{"state":"online"}'), {
    type: 'online',
    values: [['availability', 'online']],
  })
  t.equal(read('z/lamp/availability', '{"state":"offline"}').type, 'offline')
  t.equal(read('z/lamp', '').type, 'cleared')
})
