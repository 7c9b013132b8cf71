/** Key files: any text is a key, or a UsageError that does not contain it. */

import { UsageError } from '../../src/errors.ts'
import { NetworkKey } from '../../src/node/security/network-key.ts'
import type { Random } from './random.ts'
import { expect, type Tally, type Target, type Trial } from './trial.ts'

export const certificateTarget: Target = {
  name: 'certificate',
  share: 2,
  stepsMax: 64,
  begin: (_random, tally) => new CertificateTrial(tally),
  replay: (octets) => checkKey(new TextDecoder().decode(octets)),
}

const DIGITS = [
  ...'0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#',
]
const WORDS = ['curve', 'former', 'metadata', 'public-key', 'secret-key', 'until', 'name']
const SIGNS = [
  ' ',
  '    ',
  '\t',
  '=',
  ' = ',
  '"',
  "'",
  '#',
  '\n',
  '\r\n',
  '\0',
  'ß',
  '\u{1f511}',
  '-',
]

class CertificateTrial implements Trial {
  readonly over = false
  readonly #tally: Tally

  constructor(tally: Tally) {
    this.#tally = tally
  }

  step(random: Random): void {
    let text = textOf(random)
    for (let count = random.below(4); count > 0; count--) {
      const at = random.below(text.length + 1)
      const end = at + random.below(random.once(4) ? text.length : 3)
      const added = random.once(2) ? random.pick(SIGNS) : random.pick(WORDS)
      text = text.slice(0, at) + added.repeat(random.once(16) ? 5_000 : 1) + text.slice(end)
    }
    this.#tally.inputs++
    this.#tally.note?.(JSON.stringify(text))
    checkKey(text)
  }

  end(): void {}
}

/** A key file as CZMQ or Lyre writes it, with random keys. */
function textOf(random: Random): string {
  const key = () => Array.from({ length: 40 }, () => random.pick(DIGITS)).join('')
  const section = (name: string) =>
    `${name}\n    public-key = "${key()}"\n    secret-key = "${key()}"\n`
  const former = random.once(2) ? `${section('former')}    until = "${random.u32()}"\n` : ''
  return `#   ** Generated **\n\nmetadata\n${section('curve')}${former}`
}

function checkKey(text: string): void {
  let key: NetworkKey
  try {
    key = NetworkKey.parse(text)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    const secret = /[^\s"']{40}/.exec(text)?.[0]
    expect(secret === undefined || !error.message.includes(secret), 'errors have no keys')
    return
  }
  const written = key.format()
  expect(NetworkKey.parse(written).format() === written, 'a key that was written is read again')
  const publicHalf = JSON.stringify({ publicKey: key.publicKey })
  expect(JSON.stringify(key) === publicHalf, 'a key shows only its public half')
}
