// The usual names of secrets that no list can hold, because programs put their own words in front.
// Spec: log.md 5.10 and 5.11.

/** Between two words: `db_password`, `dbPassword` and `DBPassword`. */
const WORD_BREAK = /[-_]+|(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/
const SECRET_ENDING = /(?:password|passphrase|secret|token)$/i
const SECRET_WORD = /^(?:password|passphrase|secret|token)$/i
/** These words make a token the position in a list. A `facebookPageToken` is a secret. */
const CURSOR =
  /(?:\b(?:next|prev|previous|continuation|pagination|paging|cursor)|(?:^|\b(?:next|prev|previous|start) )(?:page|sync|resume|delta|skip)) token$/i
/** Tools prescribe names such as `PGPASSWORD` and `MYSQL_PWD`. `PWD` itself is a folder. */
const VARIABLE_ENDING =
  /(?:(?:^|_)(?:TOKEN|API_KEY|PASS)|SSHPASS|_PWD|PASSWORD|APIKEY|(?:SECRET|ACCESS|PRIVATE)_KEY|WEBHOOK_URL)$/i

/** Whether the last word of a name says that it is a secret, as in `botToken`. */
export function endsInSecretWord(name: string): boolean {
  // Nearly all names end here, which saves splitting them.
  if (!SECRET_ENDING.test(name)) return false
  const words = name.split(WORD_BREAK)
  return SECRET_WORD.test(words.at(-1) ?? '') && !CURSOR.test(words.join(' '))
}

/** Whether a variable is a secret even if no project file says so. */
export function isSecretVariable(name: string): boolean {
  return VARIABLE_ENDING.test(name) || endsInSecretWord(name)
}
