import t from 'tap'
import { decodeCertificate } from '../../../protocol/security/certificate.ts'

t.test('a line of a million spaces is read at once', async (t) => {
  const fields = decodeCertificate(`curve\n  public-key${' '.repeat(1_000_000)}"\n  name = "a b"\n`)
  t.same([...fields], [['curve/name', 'a b']])
})
