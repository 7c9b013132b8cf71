import { writeFileSync } from 'node:fs'
import t from 'tap'
import { readEnvValues } from '../../../src/project/env-file.ts'
import { newFolder } from '../../support/folders.ts'

function read(t, content) {
  const path = `${newFolder(t)}/.env`
  writeFileSync(path, content)
  return Object.fromEntries(readEnvValues(path))
}

t.test('an empty value does not take the next line, and inner quotes stay', async (t) => {
  t.same(read(t, 'A= \nB="{"x":"y"}" # account\n'), { A: { value: '' }, B: { value: '{"x":"y"}' } })
})

t.test('UTF-8 and both orders of UTF-16 give the same value', async (t) => {
  const utf16 = () => Buffer.from('\ufeffA=grün\r\n', 'utf16le')
  for (const bytes of ['\ufeffA=grün\r\n', utf16(), utf16().swap16()])
    t.same(read(t, bytes), { A: { value: 'grün' } })
})

t.test('only a value that cannot be decoded is refused, with its line', async (t) => {
  const { A, B } = read(t, Buffer.from('A=1 # grün\nB=grün\n', 'latin1'))
  t.same(A, { value: '1' })
  t.match(B.refusal, /\.env:2: the value of B is not UTF-8/)
})

t.test('a value that is cut at # or keeps a backslash gets a warning', async (t) => {
  const { A, B, C } = read(t, 'A=one#two\nB="say \\"hi\\""\nC=\'one#two\'\n')
  t.match([A.warning, B.warning], [/:1: .* cut at #/, /:2: .* keeps the backslash/])
  t.same(C, { value: 'one#two' })
})

t.test('a line in another encoding than its file is refused, not skipped', async (t) => {
  const wide = (text) => Buffer.from(text, 'utf16le')
  for (const parts of [
    [Buffer.from('A=1\nB=old\n'), wide('B=new\r\n')],
    [Buffer.from('A=1\nB=old\n'), wide('\ufeffB=new\r\n')],
    [wide('\ufeffA=1\r\nB=old\r\n'), Buffer.from('B=new\n')],
  ]) {
    const { A, B } = read(t, Buffer.concat(parts))
    t.same(A, { value: '1' })
    t.match(B.refusal, /\.env:3: the value of B is not UTF-8/)
  }
})

t.test('a value in UTF-32 is refused', async (t) => {
  const bytes = Buffer.from(Uint32Array.from('\ufeffA=1\n', (one) => one.charCodeAt(0)).buffer)
  t.match(read(t, bytes).A.refusal, /A is not UTF-8/)
})
