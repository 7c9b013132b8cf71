// What all programs share: they ask their server each second, and print its answers and all errors.

/** @param ask resolves with the answer of the server. */
export function askEachSecond(ask) {
  setInterval(async () => {
    try {
      console.log(await ask())
    } catch (error) {
      console.error(error)
    }
  }, 1_000)
}
