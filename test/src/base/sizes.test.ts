import t from 'tap'
import { parseSize } from '../../../src/base/sizes.ts'

t.test('each spelling of a size means a power of 1,024', async (t) => {
  for (const text of [
    '1073741824',
    '1048576k',
    '1048576 K',
    '1048576KiB',
    '1024M',
    '1024 MiB',
    '1G',
    '1GiB',
  ])
    t.equal(parseSize(text), 2 ** 30, text)
  for (const text of ['', '1', '1GB', '1.5G', '-1M', '9'.repeat(20)])
    t.throws(() => parseSize(text), /such as 64M/, text)
})
