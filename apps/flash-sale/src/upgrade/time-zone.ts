const DAY = 86_400_000;

/**
 * Corrects wall-clock times of a zone that were read as UTC. A time that daylight saving skips or repeats gets the
 * offset from before the change, as it does in `new Date(year, month, …)`.
 *
 * @param zone an IANA name, or `local` for the zone of this process
 */
export function inTimeZone(zone: string): (wallClock: Date) => Date {
  if (zone === 'local') return (wallClock) => new Date(wallClock.toJSON().slice(0, -1));
  const format = new Intl.DateTimeFormat('en', { timeZone: zone, timeZoneName: 'longOffset' });
  const offsetAt = (time: number): number => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(time)) ?? [];
    return (sign === '-' ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
  };
  return (wallClock) => {
    const time = wallClock.getTime();
    const before = offsetAt(time - DAY);
    const offset = [before, offsetAt(time + DAY)].find((each) => offsetAt(time - each) === each);
    return new Date(time - (offset ?? before));
  };
}
