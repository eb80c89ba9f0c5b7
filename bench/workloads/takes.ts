/** @typedef {import('../competitors/index.ts').Competitor} Competitor */

/** @param {Competitor} competitor */
export const locks = ({ group }) => group === 'own' || group === 'floor' || group === 'peer';

/** @param {Competitor} competitor */
export const waiting = (competitor) => locks(competitor) && competitor.waits !== false;

/** This library with its defaults, in either build. @param {Competitor} competitor */
export const isOwn = ({ name }) => name === 'nestjs-redis-lock' || name === 'baseline';
