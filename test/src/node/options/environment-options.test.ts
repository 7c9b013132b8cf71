/** The options that startLyre() takes from the environment. */

import t from 'tap'
import { nodeOptions, withName, withNetwork } from '../../../../cli/shared/flags.ts'
import { Subcommand } from '../../../../cli/shared/subcommand.ts'
import { withVariables } from '../../../../src/node/options/environment-options.ts'

const noKey = () => undefined
const ALL = {
  LYRE_NAME: 'bed',
  LYRE_INTERFACE: 'eth0,wlan0',
  LYRE_AWAIT_INTERFACE: '1',
  LYRE_PORT: '5671',
  LYRE_MAILBOX_PORT: '49152-49160',
  LYRE_ADVERTISE: '10.0.0.1:7',
  LYRE_CONNECT: '10.0.0.2:7,tcp://10.0.0.3:7',
  LYRE_STATE: 'state',
  LYRE_REMEMBER: 'yes',
  LYRE_ALLOW_VOLATILE: '1',
  LYRE_GOSSIP_BIND: '*:7',
  LYRE_GOSSIP_CONNECT: '10.0.0.4:7',
  LYRE_BEACON_INTERVAL: '1.5s',
  LYRE_KEY_FILE: 'network.key',
  LYRE_DEVICE_KEY: 'device.key',
  LYRE_MDNS: 'true',
  LYRE_SCAN: 'ON',
  LYRE_IPV6: '1',
  LYRE_LOG_LEVEL: 'info',
}

t.test('the variable of each flag for the network means what it does in the command', async (t) => {
  const optionsOf = (variables) => {
    const subcommand = new Subcommand('peers', { io: { variables }, exitCode: 0 })
    withNetwork(withName(subcommand))
    subcommand.complete()
    const names = subcommand.options.map((flag) => subcommand.variableFor(flag))
    t.strictSame(
      names.sort(),
      [...Object.keys(ALL), 'LYRE_OPEN', 'LYRE_PROJECT', 'LYRE_DEV'].sort(),
    )
    return nodeOptions(subcommand.opts())
  }
  for (const variables of [ALL, { ...ALL, LYRE_IPV6: '0', LYRE_MAILBOX_PORT: 'udp://a:53' }]) {
    t.strictSame(withVariables({}, variables, noKey), optionsOf(variables))
  }
})

t.test('LYRE_DEFAULT_NAME names only a node that has no other name', async (t) => {
  const variables = { LYRE_DEFAULT_NAME: 'pi/pump' }
  t.equal(withVariables({}, variables, noKey).name, 'pi/pump')
  t.equal(withVariables({ name: 'own' }, variables, noKey).name, 'own')
  t.equal(withVariables({}, { ...variables, LYRE_NAME: 'set' }, noKey).name, 'set')
})

t.test('variables replace options, unless they are empty or describe a container', async (t) => {
  const options = { name: 'a', beaconPort: 7, state: 'here', log: { publish: false } }
  const variables = { LYRE_STATE: 'there', LYRE_LOG_LEVEL: 'info', LYRE_INTERFACE: '' }
  const foreign = { LYRE_NAME: '/web/lyre', LYRE_PORT: 'tcp://10.43.7.9:5671' }
  t.strictSame(withVariables(options, { ...variables, ...foreign }, noKey), {
    ...options,
    state: 'there',
    log: { publish: false, level: 'info' },
    networkKey: undefined,
  })
  t.match(withVariables({ remember: true }, { LYRE_NAME: 'a', LYRE_STATE: 'b' }, noKey), {
    remember: true,
  })
})

t.test('a switch that is off turns its option off, whatever the program says', async (t) => {
  for (const [name, option] of [
    ['LYRE_AWAIT_INTERFACE', 'awaitInterface'],
    ['LYRE_REMEMBER', 'remember'],
    ['LYRE_MDNS', 'mdns'],
    ['LYRE_SCAN', 'scan'],
    ['LYRE_IPV6', 'ipv6'],
  ]) {
    for (const [given, text] of [
      [false, '0'],
      [true, 'false'],
      [undefined, 'Off'],
    ]) {
      const options = withVariables({ state: 'here', [option]: given }, { [name]: text }, noKey)
      t.equal(options[option], false, `${name}=${text} and ${given}`)
    }
  }
})

t.test('spaces around commas and a carriage return at the end change nothing', async (t) => {
  const untidy = Object.entries(ALL).map(([name, text]) => [name, `${text.replace(',', ' , ')}\r`])
  t.strictSame(withVariables({}, Object.fromEntries(untidy), noKey), withVariables({}, ALL, noKey))
  t.strictSame(withVariables({ name: 'a' }, { LYRE_NAME: '\r', LYRE_OPEN: '1\r' }, noKey), {
    name: 'a',
  })
})

t.test('the key is that of the variable, the option or the user, in this order', async (t) => {
  const keyOf = (networkKey, variables) =>
    withVariables({ networkKey }, variables, () => 'user').networkKey
  t.equal(keyOf('option', { LYRE_KEY_FILE: 'variable' }), 'variable')
  t.equal(keyOf('option', {}), 'option')
  t.equal(keyOf(undefined, { LYRE_OPEN: '0' }), 'user')
  t.equal(keyOf(undefined, { LYRE_OPEN: '1', LYRE_KEY_FILE: 'variable' }), undefined)
  t.equal(keyOf('option', { LYRE_OPEN: '1' }), 'option', 'a program that has a key stays sealed')
})

t.test('the error for a wrong variable names it', async (t) => {
  for (const [name, text] of Object.entries({
    LYRE_PORT: '70000',
    LYRE_MAILBOX_PORT: '5-x',
    LYRE_BEACON_INTERVAL: '5',
    LYRE_LOG_LEVEL: 'loud',
    LYRE_CONNECT: 'nowhere',
    LYRE_REMEMBER: '1',
    LYRE_OPEN: 'maybe',
  })) {
    t.throws(() => withVariables({}, { [name]: text }, noKey), {
      code: 'ERR_LYRE_USAGE',
      message: `the variable ${name} has the value '${text}': `,
    })
  }
})

t.test('getters and methods of the options count beside variables', async (t) => {
  class Config {
    #key = 'network.key'
    get networkKey() {
      return this.#key
    }
    trace() {
      return this.#key
    }
    helper() {}
  }
  const options = withVariables(new Config(), { LYRE_NAME: 'a' }, noKey)
  t.strictSame(Object.keys(options).sort(), ['name', 'networkKey', 'trace'])
  t.strictSame([options.networkKey, options.trace()], ['network.key', 'network.key'])
})

t.test('quotes and spaces around a variable are no part of its value', async (t) => {
  for (const wrap of [(text) => `"${text}" \r`, (text) => ` '${text}'`, (text) => `${text}\t `]) {
    const wrapped = Object.fromEntries(
      Object.entries(ALL).map(([name, text]) => [name, wrap(text)]),
    )
    t.strictSame(withVariables({}, wrapped, noKey), withVariables({}, ALL, noKey))
  }
  const nameOf = (LYRE_NAME) => withVariables({}, { LYRE_NAME }, noKey).name
  t.strictSame(['""', `"'a' "`, '"a" "b"'].map(nameOf), [undefined, "'a' ", '"a" "b"'])
})

t.test('a key in a variable that Lyre does not read gives no open node', async (t) => {
  for (const name of ['LYRE_KEY', 'LYRE_KEYFILE', 'LYRE_NETWORK_KEY']) {
    t.throws(() => withVariables({}, { [name]: 'k' }, noKey), {
      message: new RegExp(`${name}\\b.*LYRE_KEY_FILE`),
    })
  }
  t.ok(withVariables({ networkKey: 'k' }, { LYRE_KEY: 'k' }, noKey), 'the program reads it')
  t.ok(withVariables({}, { LYRE_KEY: 'k', LYRE_OPEN: '1' }, noKey))
})

t.test('a key does not become the public name', async (t) => {
  t.throws(() => withVariables({}, { LYRE_NAME: 'curve\n secret-key = "abc"' }, noKey), {
    message: /^the variable LYRE_NAME looks like a key/,
  })
})
