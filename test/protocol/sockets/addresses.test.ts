import t from 'tap'
import {
  formatTcpAddress,
  parseTcpAddress,
  splitAddress,
} from '../../../protocol/sockets/addresses.ts'
import { isSocketErrorCode } from '../../../protocol/sockets/errors.ts'

const INVALID = { code: 'EINVAL', errno: 22, message: 'Invalid argument' }

t.test('an address has a transport and a path (sockets.md 1.1)', async (t) => {
  t.same(splitAddress('inproc://a://b'), { transport: 'inproc', path: 'a://b' })
  for (const address of ['', 'jobs', '://jobs', 'tcp://']) {
    t.throws(() => splitAddress(address), INVALID, address)
  }
})

t.test('a TCP address has a host and a port (sockets.md 1.2)', async (t) => {
  for (const [path, formatted] of [
    ['127.0.0.1:5555', 'tcp://127.0.0.1:5555'],
    ['pi-4.local:65535', 'tcp://pi-4.local:65535'],
    ['[0::1]:1', 'tcp://[::1]:1'],
    ['::1:80', 'tcp://[::1]:80'],
    ['*:*', 'tcp://*:0'],
  ] as const) {
    t.equal(formatTcpAddress(parseTcpAddress(path, 'bind')), formatted)
  }
  for (const path of ['host', 'host:', ':1', 'host:65536', 'host:-1', 'a b:1', 'a:0;b:1', '[]:1']) {
    t.throws(() => parseTcpAddress(path, 'bind'), INVALID, path)
  }
})

t.test('wildcards cannot be dialled (sockets.md 1.3)', async (t) => {
  t.same(parseTcpAddress('host:1', 'connect'), { host: 'host', port: 1 })
  for (const path of ['*:1', 'host:*', 'host:0']) {
    t.throws(() => parseTcpAddress(path, 'connect'), INVALID, path)
  }
})

t.test('only the codes of sockets are known', async (t) => {
  t.same(['EAGAIN', 'constructor', undefined].map(isSocketErrorCode), [true, false, false])
})
