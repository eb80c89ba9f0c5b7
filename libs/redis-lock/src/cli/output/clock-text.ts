/** Formats a time in the local zone, such as `14:51:35`, preceded by the date unless that is today. */
export function clockText(at: number, now = Date.now()): string {
  const [date, time] = localParts(at);
  return date === localParts(now)[0] ? time : `${date} ${time}`;
}

function localParts(at: number): readonly [date: string, time: string] {
  const local = new Date(at - new Date(at).getTimezoneOffset() * 60_000).toISOString();
  return [local.slice(0, 10), local.slice(11, 19)];
}
