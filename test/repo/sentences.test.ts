/** Code that decides by the words of a message breaks when somebody rewords that message. */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const TEXT = String.raw`\b(?:message|reason|refusal|text|unreachable|warning)`
const WORDS = '[a-z] [a-z]'
const MATCHES: readonly RegExp[] = [
  RegExp(String.raw`${TEXT}\??\.(?:includes|startsWith|endsWith)\(['\x60][^'\x60]*${WORDS}`),
  RegExp(`${TEXT} [!=]== '[^']*${WORDS}`),
  RegExp(String.raw`/[^/]*${WORDS}[^/]*/\w*\.(?:test|exec)\([\w.]*${TEXT}\)`),
]

/** The files that may match sentences, by the source of those sentences. */
const ALLOWED: Readonly<Record<string, readonly string[]>> = {
  'other programs and packages': [
    'cli/shared/type-hints.ts',
    'sim/scenarios/errors/expected-errors.ts',
    'sim/sweeps/scenario-loader.ts',
    'src/fleet/laptop/ssh.ts',
    'src/libraries/mqtt/puback-tracker.ts',
    'src/libraries/mqtt/round-trips.ts',
    'src/libraries/mqtt/subscriptions.ts',
  ],
  'unit files': ['src/fleet/systemd/existing-units.ts'],
  'the simulated operating system': ['sim/checker/recent-faults.ts'],
  'the standard error of a thread': ['src/base/unknown-options.ts'],
}

function matchesSentence(line: string): boolean {
  return MATCHES.some((pattern) => pattern.test(line))
}

t.test('a line that looks for words in a message is found', async (t) => {
  t.ok(matchesSentence("error.message.includes(' is in use by ')"))
  t.ok(matchesSentence("peer.unreachable === 'another peer is there'"))
  t.ok(matchesSentence('/^cannot list /.test(error.message)'))
  t.notOk(matchesSentence("reason === 'too-large' || text.includes(':')"))
})

t.test("no code decides by Lyre's own sentences", async (t) => {
  const allowed = Object.values(ALLOWED).flatMap((paths) => paths.map((path) => join(path)))
  const complaints = ['protocol', 'src', 'sim', 'web', 'cli']
    .flatMap((top) =>
      readdirSync(join(ROOT, top), { recursive: true }).map((name) => join(top, name)),
    )
    .filter((path) => /\.tsx?$/.test(path) && !allowed.includes(path))
    .flatMap((path) =>
      readFileSync(join(ROOT, path), 'utf8')
        .split('\n')
        .filter(matchesSentence)
        .map((line) => `${path}: pass a field in place of ${line.trim()}`),
    )
  t.same(complaints, [])
})
