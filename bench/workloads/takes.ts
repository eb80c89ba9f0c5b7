import type { Competitor } from '../competitors/index.ts';

export const locks = ({ group }: Competitor) => group === 'own' || group === 'floor' || group === 'peer';

export const waiting = (competitor: Competitor) => locks(competitor) && competitor.waits !== false;

/** This library with its defaults, in either build. */
export const isOwn = ({ name }: Competitor) => name === 'nestjs-redis-lock' || name === 'baseline';
