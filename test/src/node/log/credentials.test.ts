/** Credentials stay out of records and problems (log.md 5.10 to 5.13). */

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { inspect } from 'node:util'
import t from 'tap'
import { jsonFor } from '../../../../protocol/log/fields.ts'
import { Credentials } from '../../../../src/base/credentials.ts'
import { hideOwnSecrets, withoutOwnSecrets } from '../../../../src/base/secret-redaction.ts'
import { createLyre, logStream } from '../../../../src/index.ts'
import { Problems } from '../../../../src/node/warnings/problems.ts'

const create = (log = {}) => createLyre({ interface: '127.0.0.1', log })

/** The text and the fields that a call of log() gives. */
function recordAt(level, lyre, ...values) {
  let record = ''
  const take = ({ text, fields }) => {
    record = `${text} ${jsonFor(fields)}`
  }
  subscribe('lyre:text', take)
  lyre.log(level, ...values)
  unsubscribe('lyre:text', take)
  return record
}

const recordOf = (lyre, ...values) => recordAt('info', lyre, ...values)

t.test(
  'the credentials in the error of an HTTP client are masked, and the rest stays',
  async (t) => {
    const config = {
      url: 'https://pi:LEAK@cloud.example/up?access_token=LEAK&page=2',
      headers: { Authorization: 'Bearer LEAK', 'X-API-Key': 'LEAK', 'set-cookie': ['a=LEAK'] },
      auth: { username: 'ada', password: 'LEAK' },
      data: JSON.stringify({ user: 'ada', password: 'a "LEAK', tokenCount: 7 }),
    }
    const request = {
      auth: 'ada:LEAK',
      _header: 'GET / HTTP/1.1\r\nCookie: a=LEAK; b=LEAK\r\nHost: pi\r\n\r\n',
      rawHeaders: ['Host', 'pi', 'Authorization', 'LEAK'],
      more: new Map([['refreshToken', 'LEAK']]),
      broker: 'mqtt://pi:LEAK@broker.example',
    }
    const error = Object.assign(new Error('the cloud said 401'), { config, request })

    const lyre = create()
    for (const values of [
      [error],
      ['failed', { error }],
      [config],
      [{ broker: new URL(request.broker) }],
      ['%j', config, config],
      [JSON.stringify(config)],
      [inspect(config)],
      ['sent /up?token=%s', 'LEAK'],
      ['form', { data: 'password=LEAK&user=ada' }],
      ['form', { data: 'password=LEAK' }],
      ['host=db password=LEAK dbname=shop'],
      ['flat', { token: 'LEAK' }],
    ]) {
      t.notMatch(recordOf(lyre, ...values), 'LEAK')
    }
    for (const part of ['the cloud said 401', 'cloud.example/up', 'ada', 'Host: pi'])
      t.match(recordOf(lyre, error), part)
    t.match(recordOf(lyre, config), 'page=2')
    t.equal(config.auth.password, 'LEAK')
  },
)

/** The texts of the records that a log stream makes of the output of another program. */
function linesOf(lyre, output) {
  const lines: string[] = []
  const take = ({ text }) => lines.push(text)
  subscribe('lyre:text', take)
  logStream(lyre).write(`${output}\n`)
  unsubscribe('lyre:text', take)
  return lines.join('\n')
}

const LONG = 'LEAK'.repeat(20)
const PRINTED = {
  password: 'LEAK',
  auth: 'ada:LEAK',
  authorization: ['Authorization', `Bearer ${LONG}`],
  'set-cookie': [`a=${LONG}`, `b=${LONG}`, `c=${LONG}`],
  hosts: [`kept-1${'.'.repeat(80)}`, 'kept-2'],
  rawHeaders: ['Cookie', LONG, 'Host', 'kept-3'],
  private_key: `${LONG}\n${LONG}\n${LONG}\n`,
  query: new URLSearchParams({ token: 'LEAK', page: 'kept-4' }),
}

t.test('an object as Node.js prints it is masked, also in colour and line by line', async (t) => {
  for (const colors of [false, true]) {
    const output = inspect(PRINTED, { colors })
    for (const text of [recordOf(create(), output), linesOf(create(), output)]) {
      t.notMatch(text, 'LEAK')
      t.match(text, /kept-1.*kept-2.*kept-3.*kept-4/s)
    }
  }
})

t.test('a log stream keeps colours, readable lists, and the lines after a cut list', async (t) => {
  const coloured = inspect({ hosts: PRINTED.hosts, auth: 'basic' }, { colors: true })
  t.equal(linesOf(create(), coloured), coloured)
  const list = inspect({ cookie: PRINTED.hosts })
  t.equal(linesOf(create({ readable: ['cookie'] }), list), list)
  t.match(linesOf(create(), "  cookie: [\nrestarted\n  'kept'"), /restarted\n {2}'kept'$/)
})

t.test('other names, and sentences about credentials, stay', async (t) => {
  const fields = { tokenCount: 7, password: false, wrong: ['password', 'email'], auth: 'basic' }
  t.equal(recordOf(create(), 'ok', fields), `ok ${JSON.stringify(fields)}`)
  for (const text of [
    'token: expired, and the password is too short',
    'see http://pi:8080/@ada, http://[::1]:80/a@b and http://pi:80?to=a@b',
    '?max_tokens=5&next-token=6&bypass=7',
    "Unexpected token: '<'",
  ]) {
    t.equal(new Credentials().maskText(text), text)
  }
})

t.test('a name is secret by its last word, unless it names a cursor', async (t) => {
  const credentials = new Credentials(['parking_token'])
  const isMasked = (name) => [
    credentials.maskField(name, 'x') !== 'x',
    ...[`?a=1&${name}=x`, `{"${name}":"x"}`, inspect({ [name]: 'x' })].map(
      (text) => credentials.maskText(text) !== text,
    ),
  ]

  const secret = ['pass', 'dbPassword', 'DBPassword', 'key_passphrase', 'JWT_SECRET', 'bot-token']
  for (const name of [...secret, 'oauth2Token', 'facebookPageToken'])
    t.strictSame(isMasked(name), [true, true, true, true], name)
  const cursors = ['nextPageToken', 'page_token', 'NextContinuationToken', 'nextSyncToken']
  for (const name of [...cursors, 'tokenCount', 'compass', 'firstPass', 'betoken', 'parkingToken'])
    t.strictSame(isMasked(name), [false, false, false, false], name)
})

t.test('a credential is found inside the value of a harmless name', async (t) => {
  const text = (secret) => `{"nextToken":[{"botToken":"${secret}"}]} X-Vault-Token: ${secret}\r\n`
  t.equal(new Credentials().maskText(text('x')), text('[hidden]'))
})

t.test('the text of an error loses the values of each query, and nothing else', async (t) => {
  for (const text of [
    'request to http://pi/a?appid=*&q=* failed, reason: no route',
    'no JSON in "https://pi/a?flag&ids[]=*#top" (GET /b?key=*), nor in \'c?key=*\'.',
    'curl pi/a?q=* York&empty=&key=*\nBonn&count=2',
    '    at file:///app/main.js?t=*:3:4',
    'Is it 1=2? Set a=?,b=? to match /^(?=.*a)/',
  ]) {
    const masked = text.replaceAll('=*', '=[hidden]')
    for (const given of [text.replaceAll('=*', '=a/B%20c:d=='), masked])
      t.equal(new Credentials().maskErrorText(given), masked)
  }
})

const TOKEN = 'LEAK-made-up-007'

t.test('the message of an error loses the tokens in the path of an HTTP URL', async (t) => {
  for (const text of [
    'POST https://chat.example/*/sendMessage failed',
    'no answer from HTTP://pi:8080/hooks/T01/*/*.',
    '{"url":"http://pi/*"}, (http://pi/*), <http://pi/*>, [http://pi/*] and `http://pi/*#top`',
    "cannot post to 'http://pi/*': 502, nor to \x1b[4mhttp://pi/*\x1b[0m",
    '    at http://pi/*/main.js:3:4',
  ]) {
    const masked = text.replaceAll('*', '[hidden]')
    for (const token of [TOKEN, `bot123:${TOKEN}`, `bot123%3A${TOKEN}`, `a.b.${TOKEN}`, '[hidden]'])
      t.equal(new Credentials().maskErrorText(text.replaceAll('*', token)), masked)
  }
})

t.test('ids, words, files and other addresses are no tokens', async (t) => {
  for (const text of [
    `http://pi/${TOKEN.slice(1)}.`,
    'http://pi/orders/3f2b8c1e-7d4a-4e9b-a6c5-0b1d2e3f4a5b/01ARZ3NDEKTSV4RRFFQ69G5FAV',
    'http://pi/getChatAdministrators/M%C3%BCnchen-Hauptbahnhof',
    `http://pi/${TOKEN}.JPG, and at http://pi/index-${TOKEN}.js:3:4`,
    `http://${TOKEN}/a#/${TOKEN} file:///tmp/${TOKEN}/main /tmp/${TOKEN}`,
  ]) {
    t.equal(new Credentials().maskErrorText(text), text)
  }
})

t.test('a record masks the URL of an error wherever it quotes that error', async (t) => {
  for (const url of ['http://pi/?appid=LEAK', `http://pi/${TOKEN}/send`]) {
    const error = new Error(`GET ${url} failed`)
    const { message, stack } = error
    for (const values of [
      [error],
      ['both failed', new Error('other'), error],
      [new Error('no weather', { cause: message })],
      [`no weather: ${message}`, { error }],
      [message, { err: { message, stack } }],
      [message, { stack }],
      ['deep', { all: [[[[[[[error]]]]]]] }],
    ]) {
      t.notMatch(recordOf(create(), ...values), 'LEAK')
    }
    t.match(recordOf(create(), 'GET /list?page=2 failed', { error }), '?page=2')
  }
})

t.test('the text of a warning or an error is masked as a message of an error', async (t) => {
  const lyre = create({ readable: ['page'] })
  const url = `http://pi/${TOKEN}?page=2&appid=LEAK`
  const masked = 'http://pi/[hidden]?page=2&appid=[hidden]'
  for (const level of ['warning', 'error'])
    t.equal(recordAt(level, lyre, url, { url }), `${masked} {"url":"${url}"}`)
  t.equal(recordAt('error', lyre, 'failed', { error: url }), `failed {"error":"${masked}"}`)
  t.equal(recordAt('info', lyre, url), `${url} `)
})

t.test('a URL that is a secret variable keeps its name in a message', async (t) => {
  const lyre = create()
  const url = `http://pi/leak/${TOKEN}`
  hideOwnSecrets({ CHAT_WEBHOOK_URL: url })
  t.teardown(() => hideOwnSecrets({}))
  t.match(recordOf(lyre, 'failed', { error: new Error(url) }), '"message":"$CHAT_WEBHOOK_URL"')
})

t.test('an error loses the values of a statement, and other data keeps them', async (t) => {
  const fields = { sql: 'SET LEAK', command: { name: 'auth', args: ['LEAK'] }, args: [1] }
  const error = Object.assign(new Error('refused'), fields)
  for (const given of [error, { ...error, stack: error.stack }]) {
    const record = recordOf(create(), 'failed', { given })
    t.notMatch(record, 'LEAK')
    t.match(record, '"command":{"name":"auth"},"args":[1]')
  }
  t.strictSame({ ...error }, fields)
  t.equal(recordOf(create(), 'ran', fields), `ran ${JSON.stringify(fields)}`)
})

t.test('a field named stack does not make an error of other data', async (t) => {
  for (const stack of ['web', 3, ['node', 'vite']])
    t.match(recordOf(create(), 'deployed', { stack, url: 'http://pi/?tab=2' }), '?tab=2')
})

t.test("an error in a logger's JSON loses its request, and keeps its details", async (t) => {
  const headers = { 'x-goog-api-key': 'LEAK' }
  const details = { stack: 'Error: 401', status: 401, options: { retries: 3 } }
  const err = {
    ...details,
    config: { headers, params: { appid: 'LEAK' } },
    request: { _header: 'GET / HTTP/1.1\r\nx-goog-api-key: LEAK' },
    response: { req: { headers } },
  }
  const fieldsOf = (line: object): unknown => {
    let result: unknown
    const take = ({ fields }) => {
      result = fields
    }
    subscribe('lyre:text', take)
    logStream(create()).write(`${JSON.stringify({ msg: 'failed', ...line })}\n`)
    unsubscribe('lyre:text', take)
    return result
  }

  t.strictSame(fieldsOf({ err }), { err: details })
  t.strictSame(fieldsOf(err), details)
  t.strictSame(fieldsOf({ all: [{ stack: 'Error: 401', options: { headers } }] }), {
    all: [{ stack: 'Error: 401' }],
  })
  const served = { request: { headers: { host: 'pi' } } }
  t.strictSame(fieldsOf(served), served)
})

t.test('the difference that a failed assertion prints has no credential', async (t) => {
  const text = (value) =>
    `  {\n+   password: '${value}',\n-   password: '${value}',\n    id: 1\n  }`
  t.equal(new Credentials().maskText(text('LEAK')), text('[hidden]'))
})

t.test('the password of a URL may have any character', async (t) => {
  for (const password of ['p@ss', 'a/b#c', 'a:b', '1234'])
    t.equal(new Credentials().maskText(`amqp://:${password}@pi/a`), 'amqp://:[hidden]@pi/a')
})

t.test('a problem has no credential', async (t) => {
  const lyre = create()
  Problems.of(lyre).raise(lyre, 'loop-failing', 'cannot reach mqtt://pi:LEAK@broker?password=LEAK')
  t.match(lyre.problems()[0].text, 'mqtt://pi:[hidden]@broker?password=[hidden]')
  Problems.of(lyre).raise(lyre, 'loop-failing', 'cannot reach http://pi/up?appid=leak')
  t.match(lyre.problems()[0].text, 'http://pi/up?appid=[hidden]')
})

t.test('a variable is secret by its name, unless it is a short word or a path', async (t) => {
  t.teardown(() => hideOwnSecrets({}))
  for (const [name, value, isSecret] of [
    ['TOKEN', 'made-up-1', true],
    ['CLOUD_API_KEY', 'made-up-1', true],
    ['AWS_SECRET', '/Jalr7XUtnFEMI/K7MDENG/bPxRfiCYz3Qw9KEYa', true],
    ...[
      ...['BORG_PASSPHRASE', 'botToken', 'PAGE_TOKEN', 'DB_PASS', 'SSHPASS', 'MYSQL_PWD'],
      ...['PGPASSWORD', 'APIKEY', 'SECRET_KEY', 'S3_ACCESS_KEY', 'PRIVATE_KEY', 'CHAT_WEBHOOK_URL'],
    ].map((name) => [name, 'made-up-1', true]),
    ...['PWD', 'OLDPWD', 'BYPASS', 'PUBLIC_KEY'].map((name) => [name, 'made-up-1', false]),
    ['PRIVATE_KEY', '/etc/tls/key.pem', false],
    ...['gArd3n', 'made-up', 'GARDEN', 'gardener', '12345678'].map((one) => ['PASS', one, true]),
    ...['gArd3', 'gardens', 'gärten', '1234567', 'garden\r'].map((one) => ['PASS', one, false]),
    ['TOKEN_URL', 'made-up-1', false],
    ['MYTOKEN', 'made-up-1', false],
    ['DB_PASSWORD', '/run/secrets/db', false],
    ['DB_PASSWORD', 'secrets/db.txt', false],
    ['DB_PASSWORD', 'C:\\secrets\\db', false],
  ]) {
    hideOwnSecrets({ [name]: value })
    t.equal(withoutOwnSecrets(value), isSecret ? `$${name}` : value, `${name}=${value}`)
  }
})

t.test('a value stays secret when its variable is replaced or deleted', async (t) => {
  t.teardown(() => hideOwnSecrets({}))
  const variables: Record<string, string> = { TOKEN: 'made-up-0' }
  hideOwnSecrets(variables)
  for (const round of [1, 2, 3, 4]) {
    variables.TOKEN = `made-up-${round}`
    t.equal(withoutOwnSecrets(`made-up-${round - 1} made-up-${round}`), '$TOKEN $TOKEN')
  }
  delete variables.TOKEN
  t.equal(withoutOwnSecrets('made-up-0 made-up-4'), 'made-up-0 $TOKEN', 'only the latest ones')
})

t.test('the option keeps fields and variables readable', async (t) => {
  Object.assign(process.env, { TEAM_TOKEN: 'the-red-one', CLOUD_TOKEN: 'made-up-1' })
  const values = ['the-red-one made-up-1', { token: 7, password: 'made-up-1', secret: 'x' }]
  t.equal(
    recordOf(create({ readable: ['token', 'TEAM_TOKEN'] }), ...values),
    'the-red-one $CLOUD_TOKEN {"token":7,"password":"$CLOUD_TOKEN","secret":"[hidden]"}',
  )
  t.match(recordOf(create(), ...values), '"token":"[hidden]"')
  t.throws(() => create({ readable: 'token' }), /log.readable has to be a list of names/)
})
