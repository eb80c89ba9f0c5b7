import { createHash, type Hash } from 'node:crypto';

/** How much is hashed in one step, in characters or bytes. */
const CHUNK = 16_384;

/** For each byte, a comma and its digits, padded to four characters and read as one number. */
const DIGITS = Uint32Array.from({ length: 256 }, (_, byte) => Buffer.from(`,${byte}`.padEnd(4)).readUInt32LE());

/** The SHA-256 of a text that arrives in many small pieces, and is never in memory as a whole. */
export class TextHash {
  private readonly hash: Hash = createHash('sha256');
  private pending = '';

  add(text: string): void {
    this.pending += text;
    if (this.pending.length >= CHUNK) this.flush();
  }

  /** Adds what `bytes.join()` would return. */
  addJoined(bytes: Uint8Array): void {
    this.flush();
    const text = new DataView(new ArrayBuffer(4 * Math.min(CHUNK, bytes.length)));
    for (let start = 0; start < bytes.length; start += CHUNK) {
      const length = writeDigits(bytes.subarray(start, start + CHUNK), text);
      this.hash.update(new Uint8Array(text.buffer).subarray(start === 0 ? 1 : 0, length));
    }
  }

  digest(): string {
    this.flush();
    return this.hash.digest('base64url');
  }

  private flush(): void {
    this.hash.update(this.pending);
    this.pending = '';
  }
}

/** Returns how many characters it wrote. */
function writeDigits(bytes: Uint8Array, text: DataView): number {
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    text.setUint32(length, DIGITS[byte] as number, true);
    length += 2 + Number(byte > 9) + Number(byte > 99);
  }
  return length;
}
