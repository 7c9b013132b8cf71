/** A secret that LYRE_SECRETS names does not leave its process in the error of a handler. */

import t, { type Test } from 'tap'
import { Credentials } from '../../../../src/base/credentials.ts'
import { hideOwnSecrets } from '../../../../src/base/secret-redaction.ts'
import { describeError } from '../../../../src/libraries/services/errors.ts'
import { CallError, defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { cleanThrown } from '../../../../src/libraries/services/thrown-errors.ts'
import { Warnings } from '../../../../src/node/warnings/warnings.ts'
import { startNodes } from '../../../support/simulation.ts'

const PASSWORD = 'Secr3t!&x'
/** hideSecrets() would take it for a key. */
const HASH = 'c0ffee12'.repeat(8)

t.beforeEach(() => hideOwnSecrets({ LYRE_SECRETS: 'PASSWORD', PASSWORD }))
t.afterEach(() => hideOwnSecrets({}))

async function startPair(t: Test, log = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'meter', log }, { name: 'desk' })
  const [meter, desk] = nodes
  const warnings: string[] = []
  meter.on('warning', ({ text }) => warnings.push(text))
  return { simulation, meter, desk, warnings }
}

t.test('the code and text for a caller lose the secret, and nothing else', async (t) => {
  const error = new Error(`${HASH} at db://app:${encodeURIComponent(PASSWORD)}@db`)
  t.same(describeError(Object.assign(error, { code: PASSWORD })), {
    code: '$PASSWORD',
    text: `${HASH} at db://app:$PASSWORD@db`,
  })
  t.equal(describeError(`not ${PASSWORD}`).text, 'not $PASSWORD')
  t.equal(new CallError('failed', `${HASH} ${PASSWORD}`).reason, `${HASH} $PASSWORD`)
})

t.test('an ordinary code stays as it was thrown, unless it equals a secret', async (t) => {
  hideOwnSecrets({ LYRE_SECRETS: 'PASSWORD,USER', PASSWORD, USER: 'sensor\n' })
  const codes = ['sensor-not-ready', 'no_sensor', 'sensor', 'sensor-2', 'no sensor']
  t.same(
    codes.map((code) => describeError({ code }).code),
    ['sensor-not-ready', 'no_sensor', '$USER', '$USER-2', 'no $USER'],
  )
  t.equal(describeError('sensor-not-ready').text, '$USER-not-ready')
})

t.test('a failure hides the secret, and a result keeps it', async (t) => {
  const { simulation, meter, desk, warnings } = await startPair(t)
  const error = new Error(`${HASH} ${PASSWORD}`)
  const database = defineService('database')
  serve(meter, database, { connect: () => Promise.reject(error), password: () => PASSWORD })
  const remote = use(desk, database)

  const failure = await simulation.runUntil(remote.connect().catch((thrown: unknown) => thrown))
  t.equal(failure.reason, `${HASH} $PASSWORD`)
  t.same(warnings, [`the handler of database.connect failed for desk: ${HASH} $PASSWORD`])
  t.equal(error.message, `${HASH} ${PASSWORD}`, "the program's error is unchanged")
  t.equal(await simulation.runUntil(remote.password()), PASSWORD)
})

t.test('the option readable of the server covers what its handlers throw', async (t) => {
  const { simulation, meter, desk } = await startPair(t, { readable: ['parkingToken', 'page'] })
  const fields = { parkingToken: 'A7', botToken: 'B8' }
  const error = Object.assign(new Error('GET /cars?page=2&key=C9'), fields)
  const garage = defineService('garage')
  serve(meter, garage, { park: () => Promise.reject(error) })

  const call = use(desk, garage).park()
  const { reason, cause } = await simulation.runUntil(call.catch((thrown: unknown) => thrown))
  t.equal(reason, 'GET /cars?page=2&key=[hidden]')
  t.strictSame({ ...cause }, { parkingToken: 'A7', botToken: '[hidden]' })
})

t.test('the bytes in an error lose the secret, and binary data stays whole', async (t) => {
  const { simulation, meter, desk } = await startPair(t)
  const frame = Buffer.from('\xffa?b=1', 'latin1')
  const error = Object.assign(new Error('git has failed'), {
    output: [null, Buffer.from(`cannot read http://pi/?key=C9 with ${PASSWORD}`)],
    latin: new Uint8Array(Buffer.from(`ü ${PASSWORD}`, 'latin1')),
    frame,
  })
  const git = defineService('git')
  serve(meter, git, { pull: () => Promise.reject(error) })

  const call = use(desk, git).pull()
  const { cause } = await simulation.runUntil(call.catch((thrown: unknown) => thrown))
  t.equal(String(cause.output[1]), 'cannot read http://pi/?key=[hidden] with $PASSWORD')
  t.strictSame(cause.latin, new TextEncoder().encode('\ufffd $PASSWORD'))
  t.strictSame(cause.frame, frame)
})

t.test('a caller gets no token of a message, and gets the address in a field', async (t) => {
  const url = 'http://pi/Made-up-token-007'
  const masked = 'http://pi/[hidden]'
  const error = Object.assign(new Error(url, { cause: url }), { url, inner: new Error(url) })
  const copy = cleanThrown(error, new Credentials())
  t.equal(describeError(error).text, masked)
  t.strictSame([copy.message, copy.cause, copy.inner.message], [masked, masked, masked])
  t.equal(copy.url, url)
  t.equal(cleanThrown(url, new Credentials()), masked)
})

t.test('a caller gets an error without the values of its statement', async (t) => {
  const fields = { sql: 'SET 1', command: { name: 'auth', args: ['made-up'] }, args: [1] }
  const rest = { command: { name: 'auth' }, args: [1] }
  const cleaned = (thrown) => ({ ...cleanThrown(thrown, new Credentials()) })
  const error = Object.assign(new Error('refused'), fields)
  t.strictSame(cleaned(error), { name: 'Error', message: 'refused', ...rest })
  t.strictSame(cleaned(fields), rest)
  t.strictSame(cleaned({ command: 'reboot' }), { command: 'reboot' })
})

t.test('an error hides a variable that the program has just loaded', async (t) => {
  const variables = {}
  hideOwnSecrets(variables)
  Object.assign(variables, { DB_PASS: PASSWORD })
  t.equal(describeError(new Error(PASSWORD)).text, '$DB_PASS')
})

t.test('the warning of any library hides the secret', async (t) => {
  const { simulation, meter, warnings } = await startPair(t)
  new Warnings(meter).emit('work-failed', `${HASH} ${PASSWORD}`)
  await simulation.run(1)
  t.same(warnings, [`${HASH} $PASSWORD`])
})
