import t from 'tap'
import { BytesInFlight } from '../../../protocol/links/bytes-in-flight.ts'

t.test(
  'each sender has its bytes on the way until they are confirmed (links.md 1.1)',
  async (t) => {
    const load = new BytesInFlight()
    const shares = () => [undefined, 'feed', 'values'].map((sender) => load.bytesOf(sender))
    t.strictSame(shares(), [0, 0, 0])

    load.write({ bytes: 936, sender: 'feed' })
    load.write({ bytes: 936, sender: 'feed' })
    load.write({ bytes: 36 })
    load.write({ bytes: 936, sender: 'feed' })
    load.add({ bytes: 136, sender: 'values' })
    load.add({ bytes: 36 })
    t.strictSame([shares(), load.position, load.bytes], [[200, 3_000, 200], 3_100, 3_400])

    load.confirm(1_000)
    t.strictSame(
      shares(),
      [200, 2_000, 200],
      'a confirmation can end between two messages of a sender',
    )
    load.confirm(2_100)
    t.strictSame(shares(), [100, 1_000, 200])

    load.remove({ bytes: 136, sender: 'values' })
    load.confirm(3_100)
    load.confirm(0)
    t.strictSame([shares(), load.bytes], [[100, 0, 0], 100])
  },
)
