/** Imports a package as an ES module of this folder would. @param {string} name */
export const load = async (name) => import(name);
