import { join } from 'node:path'
import t, { type Test } from 'tap'
import { encodePairing } from '../../../../protocol/security/pairing.ts'
import { systemHost } from '../../../../src/host/system/index.ts'
import {
  createLyre,
  type NetworkKey,
  openPairing,
  type Pairing,
  PairingError,
  type PairingOptions,
  pairWith,
  TimeoutError,
  UsageError,
} from '../../../../src/index.ts'
import { writeKeyFile } from '../../../../src/node/security/key-file.ts'
import { drawNetworkKey, succeed } from '../../../../src/node/security/network-key.ts'
import { testCiphers } from '../../../support/ciphers.ts'
import { newFolder } from '../../../support/folders.ts'
import { freePort } from '../../../support/nodes.ts'

const KEY = drawNetworkKey(testCiphers)

/** The options of a network of the test's own. */
async function place() {
  return { interface: '127.0.0.1', beaconPort: await freePort() }
}

async function open(t: Pick<Test, 'teardown'>, options: Partial<PairingOptions>): Promise<Pairing> {
  const pairing = await openPairing({ networkKey: KEY, ...options })
  t.teardown(() => pairing.close())
  return pairing
}

/** The text of a key without its section `former`. */
function withoutFormer(key: NetworkKey): string {
  return key.format().replace(/^former\n.*/ms, '')
}

/** The error of a pairing that must fail. */
async function failureOf(pairing: Promise<unknown>): Promise<PairingError> {
  const error = await pairing.then(() => undefined).catch((error) => error)
  if (error instanceof PairingError) return error
  throw error ?? new Error('the machines paired')
}

/** A code that the other machine does not show. */
function wrong({ code }: Pairing): string {
  return code === '000000' ? '000001' : '000000'
}

t.test('a machine gets the key with the code, however it is typed', async (t) => {
  const network = await place()
  const pairing = await open(t, { ...network, networkKey: KEY.format() })
  t.match(pairing.code, /^\d{6}$/)
  t.match(pairing.name, /^[a-z]+-[a-z]+$/)
  const typed = `${pairing.code.slice(0, 3)} ${pairing.code.slice(3)}`
  const key = await pairWith(typed, { ...network, name: 'ada' })
  t.equal(key.format(), KEY.format())
  t.strictSame(await pairing.done, { name: 'ada' })
  await pairing.close()
  t.strictSame(await pairing.done, { name: 'ada' }, 'closing changes nothing')
})

t.test('a wrong code is reported on both machines, and the new one works', async (t) => {
  const network = await place()
  const pairing = await open(t, network)
  const codes: string[] = []
  pairing.on('code', (code) => void codes.push(code))
  const refused = await failureOf(pairWith(wrong(pairing), network))
  t.match(refused, { reason: 'wrong-code', message: /wrong; the other machine now shows a new/ })
  t.strictSame(codes, [pairing.code])
  t.equal((await pairWith(pairing.code, network)).publicKey, KEY.publicKey)
})

t.test('only a newcomer that has the former key of a rotation keeps it', async (t) => {
  const network = await place()
  const folder = newFolder(t)
  const networkKey = join(folder, 'network.key')
  const rotated = succeed(testCiphers, KEY, Date.now() + 60_000)
  t.match(rotated.format(), 'former')
  writeKeyFile(systemHost.storage, networkKey, rotated)
  const pairWithOwn = async (formerKey: NetworkKey | undefined) => {
    const pairing = await open(t, { ...network, networkKey })
    return (await pairWith(pairing.code, { ...network, formerKey })).format()
  }
  const current = withoutFormer(rotated)
  t.equal(await pairWithOwn(undefined), current)
  t.equal(await pairWithOwn(drawNetworkKey(testCiphers)), current)
  t.equal(await pairWithOwn(KEY), rotated.format())
  t.equal(await pairWithOwn(rotated), rotated.format(), 'it had both')
  const ended = succeed(testCiphers, KEY, Date.now() - 1)
  const pairing = await open(t, { ...network, networkKey: ended })
  const late = await pairWith(pairing.code, { ...network, formerKey: KEY })
  t.equal(late.format(), withoutFormer(ended), 'a key that has ended is not passed on')
})

t.test('where several machines are pairing, one has to be named', async (t) => {
  const network = await place()
  const one = await open(t, network)
  const other = await open(t, network)
  const names = [one.name, other.name].sort()
  const several = await failureOf(pairWith(one.code, network))
  t.match(several, { reason: 'several', message: 'choose one with the option from' })
  t.strictSame([...several.names].sort(), names)
  const key = await pairWith(other.code, { ...network, from: other.name })
  t.equal(key.publicKey, KEY.publicKey)
  t.ok(await other.done)
})

t.test('a newcomer learns why it got no key', async (t) => {
  const network = await place()
  const alone = pairWith('123456', { ...network, timeoutMs: 50 })
  await t.rejects(alone, new TimeoutError('no machine of this network is pairing'))
  const pairing = await open(t, network)
  const { name: from } = pairing
  const elsewhere = pairWith('123456', { ...network, from: 'bob', timeoutMs: 3_000 })
  await t.rejects(elsewhere, new TimeoutError(`bob is not pairing. Pairing are: ${from}`))
  for (let count = 1; count < 10; count++) {
    const { reason } = await failureOf(pairWith(wrong(pairing), { ...network, from }))
    t.equal(reason, 'wrong-code')
  }
  t.equal((await failureOf(pairWith(wrong(pairing), { ...network, from }))).reason, 'guesses')
  t.equal((await failureOf(pairing.done)).reason, 'guesses')
})

t.test('a newcomer learns that the other machine ended the pairing', async (t) => {
  const network = await place()
  const name = 'wren-lute'
  const member = createLyre({ ...network, name })
  t.teardown(() => member.stop({ lingerMs: 0 }))
  const invite = encodePairing('invite', new Uint8Array(16))
  member.on('enter', ({ peer }) => void member.whisper(peer, invite))
  member.on('whisper', () => void member.stop())
  await member.start()
  t.equal((await failureOf(pairWith('123456', { ...network, from: name }))).reason, 'ended')
})

t.test('a pairing ends when it is closed, late or aborted', async (t) => {
  const network = await place()
  const closed = await open(t, network)
  await closed.close()
  await t.rejects(closed.done, new TimeoutError('the pairing was closed before a machine joined'))
  const late = await open(t, { ...network, forMs: 1 })
  await t.rejects(late.done, new TimeoutError('no machine joined in time'))
  t.match(
    await late.done.catch(({ stack }) => stack),
    /pairing\.heavy\.test\.ts/,
    'with the line that began it',
  )
  const leaving = new AbortController()
  const { signal } = leaving
  const aborted = await open(t, { ...network, signal })
  const waiting = pairWith('123456', { ...network, from: 'nobody', signal })
  leaving.abort(new Error('enough'))
  await t.rejects(aborted.done, new Error('enough'))
  await t.rejects(waiting, new Error('enough'))
})

t.test('foreign nodes on the port do not disturb a pairing', async (t) => {
  const network = await place()
  const stranger = createLyre(network)
  t.teardown(() => stranger.stop({ lingerMs: 0 }))
  stranger.on('enter', ({ peer }) => {
    for (const content of ['hello', Uint8Array.of(1, 2, 3), ['a', 'b'], []]) {
      stranger.whisper(peer, content)
    }
  })
  await stranger.start()
  const pairing = await open(t, network)
  t.ok(await pairWith(pairing.code, network))
})

t.test('machines that get no beacons of each other pair by a seed', async (t) => {
  const { beaconPort: mailboxPort, ...network } = await place()
  const other = await place()
  const pairing = await open(t, { ...network, beaconPort: other.beaconPort, mailboxPort })
  const seeds = `tcp://127.0.0.1:${mailboxPort}`
  t.ok(await pairWith(pairing.code, { ...(await place()), seeds }))
})

t.test('wrong arguments are refused without repeating the code', async (t) => {
  const error = await pairWith('12345x').catch((error) => error)
  t.strictSame(error, new UsageError('a code has six digits, such as 482 913'))
  await t.rejects(
    pairWith('123456', { name: 'x'.repeat(256) }),
    /name has to be a string of at most/,
  )

  const formerKey = 'a.key' as unknown as NetworkKey
  await t.rejects(pairWith('123456', { formerKey }), /formerKey has to be a NetworkKey/)
  const mistyped = { timeout: 50 } as object
  await t.rejects(
    pairWith('123456', mistyped),
    /there is no option timeout of pairWith\(\); did you mean timeoutMs/,
  )
  await t.rejects(pairWith('123456', { timeoutMs: 0 }), /timeoutMs has to be an integer from 1/)

  await t.rejects(openPairing({ networkKey: KEY, forMs: 0 }), /forMs has to be an integer from 1/)
  await t.rejects(
    openPairing({ networkKey: 'missing.key' }),
    /there is no network key in missing.key/,
  )
  const nowhere = { interface: 'missing0' }
  await t.rejects(openPairing({ networkKey: KEY, ...nowhere }), /missing0/)
  await t.rejects(pairWith('123456', nowhere), /missing0/)
  const networkKey = {} as NetworkKey
  await t.rejects(openPairing({ networkKey }), /networkKey has to be a NetworkKey, or the path/)
})
