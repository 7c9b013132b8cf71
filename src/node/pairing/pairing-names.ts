// The names of the nodes that pair. They are random, so that they reveal nothing about the machine,
// and easy to compare.

const WORDS = [
  ...['amber', 'apple', 'aspen', 'badge', 'basil', 'beach', 'berry', 'birch'],
  ...['bread', 'brook', 'candle', 'cedar', 'cherry', 'cloud', 'clover', 'coral'],
  ...['daisy', 'ember', 'falcon', 'fern', 'finch', 'flute', 'forest', 'garden'],
  ...['ginger', 'grape', 'hazel', 'heron', 'honey', 'island', 'ivory', 'kettle'],
  ...['lemon', 'lilac', 'linden', 'maple', 'meadow', 'melon', 'mint', 'olive'],
  ...['orange', 'otter', 'paper', 'pearl', 'pepper', 'piano', 'planet', 'plum'],
  ...['poppy', 'rabbit', 'river', 'robin', 'saddle', 'silver', 'spruce', 'sugar'],
  ...['tulip', 'velvet', 'violin', 'walnut', 'willow', 'window', 'winter', 'wren'],
]

/**
 * Two words, such as `heron-violin`.
 * @param random two random bytes.
 */
export function pairingName(random: Uint8Array): string {
  return Array.from(random, (octet) => WORDS[octet % WORDS.length]).join('-')
}
