/**
 * Two nodes on loopback that greet each other. Tests run this in each runtime and with each way to
 * load the package.
 */

const PATIENCE_MS = 120_000
/** Whether the nodes encrypt. */
const isSealed = process.argv[3] === 'sealed'

/** The messages of two nodes at this beacon port, and whether other entry points load. */
exports.converse = async (
  { createLyre, createNetworkKey, text, UsageError },
  beaconPort = Number(process.argv[2]),
) => {
  const networkKey = isSealed ? await createNetworkKey() : undefined
  const [ada, bob] = ['ada', 'bob'].map((name) =>
    createLyre({ name, interface: '127.0.0.1', beaconPort, mdns: true, networkKey }),
  )
  const heard = next(bob, 'shout')
  const answered = next(ada, 'whisper')
  bob.on('shout', ({ peer }) => bob.whisper(peer, 'hello yourself'))
  for (const lyre of [ada, bob]) {
    lyre.join('CHAT')
    await lyre.start()
  }
  await ada.waitForPeers(1, { group: 'CHAT', timeoutMs: PATIENCE_MS })
  ada.shout('CHAT', 'hello')
  const said = [text((await heard).content), text((await answered).content)]
  // An emulated processor may have no multicast, but this package must be found when it is loaded.
  const mdns = !/find|load|require|import/i.test(ada.diagnostics().mdns[0]?.lastError ?? '')
  // On a busy emulated processor, the last confirmations can take longer than the default allows.
  await Promise.all([ada, bob].map((lyre) => lyre.stop({ lingerMs: PATIENCE_MS })))
  return JSON.stringify({ said, mdns, error: refusal(createLyre) instanceof UsageError })
}

/** As a program, its first argument is the port. */
exports.tell = async (lyre) => console.log(await exports.converse(lyre))

function next(lyre, type) {
  return new Promise((resolve) => lyre.once(type, resolve))
}

function refusal(createLyre) {
  try {
    createLyre({ beaconPort: -1 })
  } catch (error) {
    return error
  }
}
