/** Formats a time in the local zone, such as `14:51:35`, preceded by the date unless that is today. */
export function clockText(at: number, now = Date.now()): string {
  const [date, time] = localParts(at);
  // When the clocks go back, a local time occurs twice, and is read as the first.
  if (at - Date.parse(`${date}T${time}`) >= 1_000) return new Date(at).toISOString().replace(/\.\d+/, '');
  return date === localParts(now)[0] ? time : `${date} ${time}`;
}

/** Reverses {@link clockText}, into ISO 8601. Any other text is returned unchanged. */
export function fromClockText(text: string | undefined, now = Date.now()): string | undefined {
  const [, date = localParts(now)[0], time] = /^\s*(?:(\S+) )?(\d\d:\d\d:\d\d)\s*$/.exec(text ?? '') ?? [];
  const at = Date.parse(`${date}T${time}`);
  // `Date` moves a day or an hour that doesn't exist.
  return at && localParts(at).join() === `${date},${time}` ? new Date(at).toISOString() : text;
}

function localParts(at: number): readonly [date: string, time: string] {
  const local = new Date(at - new Date(at).getTimezoneOffset() * 60_000).toISOString();
  return [local.slice(0, 10), local.slice(11, 19)];
}
